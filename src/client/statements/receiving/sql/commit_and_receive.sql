-- Commits a batch, and then takes the ready messages in a new transaction, without waiting.
--
-- The placeholders are those of receive.sql or receive_named.sql.
$(declarations)
IF XACT_STATE() = 1
BEGIN
    COMMIT TRANSACTION;
    -- This is the first result set, so it arrives even if the RECEIVE fails.
    SELECT @@TRANCOUNT AS open_transactions;
    -- If a transaction is still open, new savepoints would hide its savepoints.
    IF @@TRANCOUNT = 0
    BEGIN
        BEGIN TRANSACTION;
        IF @@TRANCOUNT = 0
            RETURN;
        SAVE TRANSACTION ssb_before_receive;
        $(take);
        $(further_groups)
        SAVE TRANSACTION ssb_before_handling;
    END;
END
ELSE
    SELECT -1 AS open_transactions;
