-- Runs end_each_guarded.sql, and commits if it has ended every conversation. A last row (open_transactions) with the
-- value 0 then follows the rows of that file. In any other case the transaction stays open.
BEGIN TRY
    -- end_each_guarded.sql
    $(end_each_guarded)
    -- A nested transaction is left to the ordinary commit, which reports it.
    IF @are_all_ended = 1 AND @@TRANCOUNT = 1
    BEGIN
        $(commit)
    END;
END TRY
BEGIN CATCH
    -- Outside TRY, some errors would let the request go on to its commit.
    THROW;
END CATCH;

-- sp_executesql raises error 266 if the transaction count changes, so an empty transaction stays open.
IF @@TRANCOUNT = 0
BEGIN
    BEGIN TRANSACTION;
    SAVE TRANSACTION ssb_before_receive;
END;
