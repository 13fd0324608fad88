-- Lists the dialogs to a destination that this side has not ended, from one scan of the endpoints.
--
-- @to: the target service. @from, @contract, @slot_instance: the rest of the destination.
-- @slots, @overflow: group ids that start like those of the destination's slots.
-- @group: a group id that starts like those of the dialogs that a pool of an earlier version owned.
-- $(destination_length), $(owner_length): 24 and 32, the characters of a group id up to the end of those parts.
-- $(read_owner), $(read_rule), $(read_destination) and $(same_destination) are files in this folder.
SET NOCOUNT ON;
$(read_owner)
$(read_rule)
DECLARE @own_service int, @own_contract int, @far_instance nvarchar(128);
DECLARE @handle uniqueidentifier;
DECLARE @dialogs TABLE (
    conversation_handle uniqueidentifier,
    conversation_group_id uniqueidentifier,
    conversation_id uniqueidentifier,
    state nvarchar(2),
    lifetime datetime,
    far_service nvarchar(256),
    far_broker_instance nvarchar(128),
    service_id int,
    service_contract_id int
);

INSERT INTO @dialogs
SELECT conversation_handle, conversation_group_id, conversation_id, state, lifetime, far_service, far_broker_instance,
    service_id, service_contract_id
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE is_initiator = 1 AND far_service = @to AND state IN ('SO', 'CO', 'DI', 'ER')
    AND LEFT(CONVERT(nchar(36), conversation_group_id), $(destination_length)) IN (
        LEFT(CONVERT(nchar(36), @slots), $(destination_length)),
        LEFT(CONVERT(nchar(36), @overflow), $(destination_length)),
        LEFT(CONVERT(nchar(36), @group), $(destination_length))
    );

IF @@ROWCOUNT > 0
BEGIN
    BEGIN TRANSACTION;
    -- BEGIN DIALOG
    $(begin_dialog)
    $(read_destination)
    ROLLBACK TRANSACTION;
END;

-- The caller uses these dialogs without find_or_begin.sql. They may be older than the table that records them.
IF HAS_PERMS_BY_NAME(N'ssbroker_internal.track_slot', N'OBJECT', N'EXECUTE') = 1
BEGIN
    DECLARE @slot uniqueidentifier;
    DECLARE open_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT conversation_handle, conversation_group_id FROM @dialogs WHERE state = 'CO' AND $(same_destination);
    OPEN open_dialogs;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM open_dialogs INTO @handle, @slot;
        IF @@FETCH_STATUS <> 0
            BREAK;
        EXEC [ssbroker_internal].[track_slot] @slot, @from, @to, @contract, @slot_instance, @handle;
    END;
END;

SELECT conversation_handle, conversation_group_id, state,
    CASE
        WHEN LEFT(CONVERT(nchar(36), conversation_group_id), $(destination_length))
                <> LEFT(CONVERT(nchar(36), @group), $(destination_length))
            AND RIGHT(LEFT(CONVERT(nchar(36), conversation_group_id), $(owner_length)), 8) = @owner
        THEN 1 ELSE 0
    END AS is_in_slot,
    -- This database has acknowledged a message, but the target's endpoint is gone: it was ended WITH CLEANUP. Other
    -- logins than db_owner may not see that endpoint, so they need the pump to confirm it.
    CASE
        WHEN state = 'CO' AND @far_instance IS NULL AND UPPER(LEFT(far_broker_instance, 8)) = @owner
            AND (
                IS_MEMBER(N'db_owner') = 1
                OR HAS_PERMS_BY_NAME(N'ssbroker_internal.learn_from_pool', N'OBJECT', N'EXECUTE') = 1
            )
            AND NOT EXISTS (
                SELECT 1 FROM sys.conversation_endpoints AS t WITH (NOLOCK)
                WHERE t.conversation_id = d.conversation_id AND t.is_initiator = 0
            )
        THEN 1 ELSE 0
    END AS is_abandoned
FROM @dialogs AS d
WHERE $(same_destination)
-- The order in which find_or_begin.sql prefers them.
ORDER BY lifetime DESC, conversation_handle;

-- unsent/sql/read_last_unsent.sql
$(read_last_unsent)
SELECT @rule_kind AS rule_kind, @last_unsent AS last_unsent;
