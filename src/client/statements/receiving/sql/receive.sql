-- Opens a transaction unless one is open, and then takes messages or waits for them. Returns one result set for each
-- conversation group.
--
-- $(declarations): received_table.sql if the messages pass through @received, or nothing.
-- $(take): usually WAITFOR (RECEIVE TOP (n) columns FROM queue), TIMEOUT t. The RECEIVE may name one conversation or
--     group, may come without WAITFOR, and may be part of withhold_bodies.sql or store_bodies.sql. For messages that wait
--     in the library's tables, it is take_waiting_row.sql or take_left_job.sql.
-- $(count): @first after take_further_groups.sql, and otherwise @@ROWCOUNT.
$(declarations)
IF @@TRANCOUNT = 0
    BEGIN TRANSACTION;
-- If that has failed, RECEIVE would remove its messages for good.
IF @@TRANCOUNT = 0
    RETURN;
-- A rollback to this savepoint returns the messages, and does not count towards the five that disable a queue.
SAVE TRANSACTION ssb_before_receive;
$(take);
-- take_further_groups.sql or nothing
$(further_groups)

-- An idle receiver holds no open transaction.
IF $(count) = 0
    COMMIT TRANSACTION
ELSE
BEGIN
    -- A rollback to this savepoint undoes a handler's work, and keeps the messages received.
    SAVE TRANSACTION ssb_before_handling;
    -- report_failures.sql or nothing
    $(report_failures)
END;
