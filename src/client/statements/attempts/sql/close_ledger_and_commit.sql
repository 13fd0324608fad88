-- Deletes the attempt counts of a batch's messages, and then commits the batch. If the DELETE fails, nothing commits, and
-- a row with the column ssb_not_committed precedes the error.
BEGIN TRY
    -- Without the batch's transaction, the DELETE would commit by itself.
    IF XACT_STATE() = 1
    BEGIN
        -- A call of close_ledger.sql
        $(close_ledger)
    END;
END TRY
BEGIN CATCH
    SELECT 1 AS ssb_not_committed;
    THROW;
END CATCH;

-- receiving/sql/commit_and_receive.sql
$(commit)
