-- For `doctor`: the first 10,000 dialogs in the slots of pools, by their services. `ended` counts those that their target has
-- ended, also WITH CLEANUP, after they carried several messages.
--
-- $(pool_mark): the text that the group ids of pools start with.
-- $(read_owner) is a file in this folder.
$(read_owner)
DECLARE @dialogs TABLE (handle uniqueidentifier, service int, far_service nvarchar(256) COLLATE Latin1_General_BIN2, ended int);
INSERT INTO @dialogs
SELECT i.conversation_handle, i.service_id, i.far_service,
    CASE
        WHEN i.send_sequence <= 1 THEN 0
        WHEN i.state = 'DI' THEN 1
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
    SELECT TOP (10000) conversation_handle, conversation_id, service_id, far_service, far_broker_instance, state, send_sequence
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE CONVERT(nchar(36), conversation_group_id) COLLATE Latin1_General_BIN2 LIKE N'$(pool_mark)____-____-' + @owner + N'%'
    ORDER BY IIF(state = 'CO', 1, 0)
) AS i;

IF OBJECT_ID(N'ssbroker_internal.explained_ends') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.explained_ends', N'OBJECT', N'SELECT') = 1
    DELETE FROM @dialogs WHERE handle IN (SELECT conversation_handle FROM [ssbroker_internal].[explained_ends] WITH (NOLOCK));
SELECT service, far_service, SUM(ended) AS ended FROM @dialogs GROUP BY service, far_service;

IF OBJECT_ID(N'ssbroker_internal.target_state') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.target_state', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[target_state];
