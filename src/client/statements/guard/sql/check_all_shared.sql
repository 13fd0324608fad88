-- Fragment of end_each_guarded.sql: checks the dialogs of a batch together. Sets @is_none_shared if that has shown of
-- every dialog that it is not shared, which is the usual case. Sets @are_hidden if the search was all that this login
-- can do, and has found no initiator.

-- check_many.sql
$(check_many)
DECLARE @is_none_shared bit = 0, @are_hidden bit = 0;
IF (SELECT COUNT(*) FROM @checked WHERE is_shared = 0) = @count
    SET @is_none_shared = 1;
-- The search covers 256 dialogs.
ELSE IF @count <= 256 AND @are_initiators = 0 AND LEFT(@far_broker, 8) = @owner
    AND SCHEMA_ID(N'ssbroker_internal') IS NULL AND ISNULL(@asks_procedure, 0) = 0
    AND ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 AND NOT EXISTS (SELECT 1 FROM @checked)
    SET @are_hidden = 1;
