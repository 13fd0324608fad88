SET NOCOUNT ON;
DECLARE @rule varchar(30), @rule_kind int, @may_adopt bit = 0;
BEGIN TRY
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.read_rule', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[read_rule] @rule_service, @rule_instance, @rule OUTPUT;
END TRY
BEGIN CATCH
    THROW;
END CATCH;
IF @rule IS NOT NULL AND HAS_PERMS_BY_NAME(N'ssbroker_internal.adopt_separate', N'OBJECT', N'EXECUTE') = 1
    SET @may_adopt = 1;
SET @rule_kind = CASE
    WHEN @rule IN ('shared by setting', 'shared by record', 'shared by upgrade') THEN 1
    WHEN (@rule = 'separate for now' OR @rule = 'unknown' AND @may_adopt = 1)
    THEN IIF(HAS_PERMS_BY_NAME(N'ssbroker_internal.needs_pump', N'OBJECT', N'EXECUTE') = 1, 2, 4)
    WHEN @rule = 'separate by procedure' THEN 8
    WHEN @rule = 'separate by end' THEN 16
    WHEN @rule LIKE 'separate%' THEN 32
    WHEN @may_adopt = 0 THEN 128
    ELSE 64
END;
SELECT @rule_kind AS rule_kind;
IF @rule_kind & @allowed_rules = 0
BEGIN
    SELECT 51001 AS refused;
    RETURN;
END;
SET LOCK_TIMEOUT 20;
SET NOCOUNT ON;
DECLARE @position int;
BEGIN TRANSACTION;
DECLARE @handle uniqueidentifier, @refused int;
BEGIN TRY
    DECLARE @owner nchar(8) = (
        SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8)
            FROM sys.databases WITH (NOLOCK)
            WHERE database_id = DB_ID()
    );
    DECLARE @own_service int, @own_contract int, @far_instance nvarchar(128);
    DECLARE
        @first_group uniqueidentifier =
        CAST(STUFF(CONVERT(nchar(36), @related), 25, 8, @owner) AS uniqueidentifier),
        @second_group uniqueidentifier =
        CAST(STUFF(CONVERT(nchar(36), @overflow), 25, 8, @owner) AS uniqueidentifier),
        @slot uniqueidentifier,
        @found uniqueidentifier,
        @origin int,
        @scans int = 0;
    SET @slot = @first_group;
    SAVE TRANSACTION ssb_before_begin;
    BEGIN TRY
        BEGIN DIALOG CONVERSATION @handle FROM SERVICE [//shop/web] TO SERVICE @to WITH RELATED_CONVERSATION_GROUP = @slot, ENCRYPTION = OFF;
    END TRY
    BEGIN CATCH
        IF ERROR_NUMBER() NOT IN (8414, 9610) OR XACT_STATE() <> 1
            THROW;
        SET @slot = @second_group;
        BEGIN DIALOG CONVERSATION @handle FROM SERVICE [//shop/web] TO SERVICE @to WITH RELATED_CONVERSATION_GROUP = @slot, ENCRYPTION = OFF;
    END CATCH;
    SELECT @own_service = service_id, @own_contract = service_contract_id, @far_instance = UPPER(far_broker_instance)
        FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE conversation_handle = @handle;
    IF NOT EXISTS (SELECT 1 FROM sys.conversation_groups WITH (NOLOCK) WHERE conversation_group_id = @slot)
        SET @scans = 2;
    BEGIN TRY
        ROLLBACK TRANSACTION ssb_before_begin;
    END TRY
    BEGIN CATCH
        IF @@TRANCOUNT > 0
            ROLLBACK TRANSACTION;
        THROW;
    END CATCH;
    SAVE TRANSACTION ssb_before_begin;
    IF EXISTS (SELECT 1 FROM sys.conversation_groups WITH (NOLOCK) WHERE conversation_group_id = @first_group)
        OR EXISTS (SELECT 1 FROM sys.conversation_groups WITH (NOLOCK) WHERE conversation_group_id = @second_group)
        SET @scans = 2;
    WHILE @scans > 0 AND @found IS NULL
    BEGIN
        SELECT TOP (1)
            @found = conversation_handle,
            @origin = CASE WHEN state IN ('SO', 'CO') THEN 2 ELSE 3 END
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_group_id IN (@first_group, @second_group)
            AND far_service = @to
            AND service_id = @own_service
            AND service_contract_id = @own_contract
            AND (@far_instance IS NULL OR UPPER(far_broker_instance) = @far_instance)
            AND state IN ('SO', 'CO', 'DI', 'ER')
            ORDER BY CASE WHEN state IN ('SO', 'CO') THEN 0 ELSE 1 END, lifetime DESC, conversation_handle;
        SET @scans -= 1;
    END;
    SET @handle = @found;
    DECLARE @may_track int = HAS_PERMS_BY_NAME(N'ssbroker_internal.track_slot', N'OBJECT', N'EXECUTE');
    IF @found IS NULL
    BEGIN
        DECLARE @needs_pump bit, @is_recorded bit, @has_backlog bit;
        IF HAS_PERMS_BY_NAME(N'ssbroker_internal.needs_pump', N'OBJECT', N'EXECUTE') = 1
            EXEC [ssbroker_internal].[needs_pump]
            @first_group, @from, @to, @contract, @slot_instance, @is_declared, @needs_pump OUTPUT, @is_recorded OUTPUT;
        IF @needs_pump = 0 AND @may_track = 1
            EXEC [ssbroker_internal].[track_slot] @first_group, @from, @to, @contract, @slot_instance, NULL, @has_backlog OUTPUT;
        IF @needs_pump = 1
            SET @refused = IIF(@is_recorded = 1, 51003, 51004);
        ELSE IF @has_backlog = 1
            SET @refused = 51003;
        ELSE
        BEGIN
            BEGIN DIALOG CONVERSATION @handle FROM SERVICE [//shop/web] TO SERVICE @to WITH RELATED_CONVERSATION_GROUP = @slot, ENCRYPTION = OFF;
            SET @origin = CASE WHEN @own_service IS NULL THEN 1 ELSE 0 END;
        END;
    END;
    IF @refused IS NULL AND @may_track = 1
        EXEC [ssbroker_internal].[track_slot] @first_group, @from, @to, @contract, @slot_instance, @handle;
    IF @refused IS NULL
        SELECT @origin AS origin;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION;
    THROW;
END CATCH;
IF @refused IS NOT NULL
BEGIN
    SELECT @refused AS refused;
    IF @@TRANCOUNT > 0 ROLLBACK TRANSACTION;
    RETURN;
END;
BEGIN TRY
    SET @position = 0;
    SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b0);
END TRY
BEGIN CATCH
    SELECT @position AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message,
        XACT_STATE() AS transaction_state;
END CATCH;
IF XACT_STATE() = 1
BEGIN
    COMMIT TRANSACTION;
    SELECT 0 AS rolled_back, @handle AS conversation_handle;
END
ELSE
BEGIN
    IF @@TRANCOUNT > 0
        ROLLBACK TRANSACTION;
    SELECT 1 AS rolled_back, @handle AS conversation_handle;
END;
-- parameter @to nvarchar(256)
-- parameter @related uniqueidentifier
-- parameter @overflow uniqueidentifier
-- parameter @from nvarchar(256)
-- parameter @contract nvarchar(256)
-- parameter @slot_instance nvarchar(128)
-- parameter @is_declared int
-- parameter @count int
-- parameter @type nvarchar(128)
-- parameter @b0 varbinary(max)
-- parameter @rule_service nvarchar(256)
-- parameter @rule_instance nvarchar(128)
-- parameter @allowed_rules int
