-- Fragment of check_many.sql that runs in the initiators' database. Returns a row (handle, is_shared) for each dialog
-- about which this login can tell.
--
-- @conversations: for each dialog, the handle of its target and its conversation id, with 16 bytes each.
SET NOCOUNT ON;
-- declare_initiator.sql
$(declare_initiator)
DECLARE @count int = DATALENGTH(@conversations) / 32;
DECLARE @found TABLE (handle uniqueidentifier NOT NULL, initiator uniqueidentifier NOT NULL, is_shared int NOT NULL);

IF @reads_pump = 1 OR SCHEMA_ID(N'ssbroker_internal') IS NULL
    INSERT INTO @found (handle, initiator, is_shared)
    SELECT listed.handle, i.conversation_handle,
        CASE WHEN CONVERT(nchar(36), i.conversation_group_id) LIKE $(slot_pattern) THEN 1 ELSE 0 END
    FROM (
        SELECT CAST(SUBSTRING(@conversations, 32 * (16 * high.n + low.n) + 1, 16) AS uniqueidentifier),
            CAST(SUBSTRING(@conversations, 32 * (16 * high.n + low.n) + 17, 16) AS uniqueidentifier)
        -- positions.sql
        FROM $(positions)
    ) AS listed (handle, conversation_id)
    JOIN sys.conversation_endpoints AS i WITH (NOLOCK) ON i.conversation_id = listed.conversation_id
    WHERE i.is_initiator = 1;

IF @reads_pump = 1
    UPDATE f SET is_shared = 1
    FROM @found AS f
    JOIN [ssbroker_internal].[dialogs] AS d WITH (NOLOCK, FORCESEEK) ON d.conversation_handle = f.initiator;
SELECT DISTINCT handle, is_shared FROM @found;
