-- Fragment of end_each_guarded.sql: sets @is_none_shared if one query shows that every dialog has its initiator in this
-- database, and that none belongs to a pool or to the pump. In any other case check_shared.sql decides for each dialog.
--
-- $(initiators): unpooled_initiators.sql
DECLARE @unshared int;
IF @reads_pump = 1
    SELECT @unshared = COUNT(*)
    $(initiators)
        AND NOT EXISTS (
            SELECT 1 FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
            WHERE d.conversation_handle = initiator.conversation_handle
        );
ELSE IF SCHEMA_ID(N'ssbroker_internal') IS NULL
    SELECT @unshared = COUNT(*)
    $(initiators);
IF @unshared = @count
    SET @is_none_shared = 1;
