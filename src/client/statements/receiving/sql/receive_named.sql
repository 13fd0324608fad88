-- Takes the ready messages of given groups or conversations, or one work item. An earlier request has opened the
-- transaction and set the savepoint ssb_before_receive, because sp_executesql must not change the transaction count.
--
-- $(take): take_each.sql, which may be part of withhold_bodies.sql or store_bodies.sql, or take_work_item.sql.
-- The other placeholders are those of receive.sql.
$(declarations)
-- Outside a transaction, RECEIVE would commit by itself. There, the savepoint below raises an error.
IF XACT_STATE() = 1
BEGIN
    $(take);
END;
SAVE TRANSACTION ssb_before_handling;
$(report_failures)
