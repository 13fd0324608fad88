-- Returns a row (checked_handle, is_shared) for each of the @count dialogs in @handles about which one search can tell.
SET NOCOUNT ON;
-- declare_shared.sql
$(declare_shared)
-- check_many.sql
$(check_many)
SELECT handle AS checked_handle, is_shared FROM @checked;
