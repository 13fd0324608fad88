-- For `doctor`: the first 10,000 dialogs in the slots of pools, by their services. Of those that their target has ended,
-- also WITH CLEANUP, `ended` counts the dialogs that carried several messages, and `ended_single` the others. The second
-- result lists the targets that have ended a dialog of `send --lines` with several messages.
--
-- $(pool_mark) and $(lines_mark): the texts that the group ids of pools and of `send --lines` start with.
-- $(read_owner) is a file in this folder.
$(read_owner)
DECLARE @dialogs TABLE (
    handle uniqueidentifier, service int, far_service nvarchar(256) COLLATE Latin1_General_BIN2, sent bigint, is_of_lines bit, ended int
);
INSERT INTO @dialogs
SELECT i.conversation_handle, i.service_id, i.far_service, i.send_sequence, i.is_of_lines,
    CASE
        WHEN i.state = 'DI' THEN 1
        -- The target has ended it with an error.
        WHEN i.state = 'ER' AND i.is_of_lines = 1
            AND EXISTS (
                SELECT 1 FROM sys.conversation_endpoints AS t WITH (NOLOCK)
                WHERE t.conversation_id = i.conversation_id AND t.is_initiator = 0 AND t.state IN ('CD', 'DO')
            ) THEN 1
        -- Only db_owner sees the target's endpoint and the pending messages for certain.
        WHEN i.state = 'CO' AND IS_MEMBER(N'db_owner') = 1 AND UPPER(LEFT(i.far_broker_instance, 8)) = @owner
            AND NOT EXISTS (
                SELECT 1 FROM sys.conversation_endpoints AS t WITH (NOLOCK)
                WHERE t.conversation_id = i.conversation_id AND t.is_initiator = 0
            )
            AND NOT EXISTS (
                SELECT 1 FROM sys.transmission_queue AS p WITH (NOLOCK) WHERE p.conversation_handle = i.conversation_handle
            ) THEN 1
        ELSE 0
    END
FROM (
    SELECT TOP (10000) conversation_handle, conversation_id, service_id, far_service, far_broker_instance, state, send_sequence,
        IIF(CONVERT(nchar(36), conversation_group_id) LIKE N'$(lines_mark)%', 1, 0) AS is_of_lines
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE CONVERT(nchar(36), conversation_group_id) COLLATE Latin1_General_BIN2 LIKE N'$(pool_mark)____-____-' + @owner + N'%'
        OR CONVERT(nchar(36), conversation_group_id) LIKE N'$(lines_mark)%' AND send_sequence > 1
    -- Each run of `send --lines` can leave a dialog open, and those must not displace the others.
    ORDER BY is_of_lines, IIF(state = 'CO', 1, 0)
) AS i;

IF OBJECT_ID(N'ssbroker_internal.explained_ends') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.explained_ends', N'OBJECT', N'SELECT') = 1
    DELETE FROM @dialogs WHERE handle IN (SELECT conversation_handle FROM [ssbroker_internal].[explained_ends] WITH (NOLOCK));
SELECT service, far_service, SUM(IIF(sent > 1, ended, 0)) AS ended, SUM(IIF(sent = 1, ended, 0)) AS ended_single
FROM @dialogs WHERE is_of_lines = 0 GROUP BY service, far_service;
SELECT DISTINCT far_service FROM @dialogs WHERE is_of_lines = 1 AND ended = 1;

IF OBJECT_ID(N'ssbroker_internal.target_state') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.target_state', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[target_state];
