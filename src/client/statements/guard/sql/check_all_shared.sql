-- Fragment of end_each_guarded.sql: checks the dialogs of a batch together. Sets @is_none_shared if that has shown of
-- every dialog that it is not shared, which is the usual case.

-- check_many.sql
$(check_many)
DECLARE @is_none_shared bit = 0;
IF (SELECT COUNT(*) FROM @checked WHERE is_shared = 0) = @count
    SET @is_none_shared = 1;
