-- Takes further ready messages in the open transaction. $(take) is that of receive.sql, without waiting.

-- Outside a transaction, RECEIVE would commit by itself. There, the last savepoint raises an error.
IF XACT_STATE() = 1
BEGIN
    SAVE TRANSACTION ssb_before_handling;
    $(take);
END;
SAVE TRANSACTION ssb_before_handling;
