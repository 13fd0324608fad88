SET NOCOUNT ON;
IF @@TRANCOUNT <> 1 OR XACT_STATE() <> 1
    RETURN;
DECLARE
    @position int = 0,
    @run_end int = 0,
    @at int = 1,
    @length int,
    @handle uniqueidentifier,
    @type nvarchar(128);
DECLARE
    @slot_number int,
    @slot_opened int = 0,
    @slot_dialog uniqueidentifier,
    @slot_group uniqueidentifier,
    @slot_body varbinary(max),
    @slot_overflow uniqueidentifier,
    @slot_rules int,
    @slot_destination int,
    @slot_text nvarchar(max),
    @slot_from nvarchar(256),
    @slot_to nvarchar(256),
    @slot_contract nvarchar(256),
    @slot_broker nvarchar(128),
    @slot_is_declared int;
DECLARE @is_usable bit = 1;
WHILE @position < @checks
BEGIN
    SELECT @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier);
    IF NOT EXISTS (
        SELECT 1
            FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE conversation_handle = @handle AND state IN ('SO', 'CO')
    )
    BEGIN
        SET @is_usable = 0;
        SELECT @position AS unusable;
    END;
    SET @position += 1;
END;
IF @is_usable = 0
    RETURN;
SET @position = 0;
SAVE TRANSACTION ssb_before_messages;
BEGIN TRY
    WHILE @position < @count
    BEGIN
        IF @position = @run_end
        BEGIN
            SELECT
                @handle = CAST(SUBSTRING(@runs, @at, 16) AS uniqueidentifier),
                @run_end = CAST(SUBSTRING(@runs, @at + 16, 4) AS int),
                @length = CAST(SUBSTRING(@runs, @at + 20, 4) AS int);
            IF @length > 0
                SET @type = CAST(SUBSTRING(@runs, @at + 24, @length) AS nvarchar(128));
            SET @at += 24 + @length;
        END;
        IF SUBSTRING(@can_move, @position + 1, 1) = 0x01
        BEGIN
            SET LOCK_TIMEOUT 20;
        END
        ELSE
            SET LOCK_TIMEOUT -1;
        WHILE @position < @run_end
        BEGIN
            SET @position += 1;
            SET @slot_number = CAST(SUBSTRING(@slot_numbers, 4 * @position - 3, 4) AS int);
            SET @slot_body = SUBSTRING(
                @bodies,
                    CAST(SUBSTRING(@spans, 8 * @position - 7, 4) AS int),
                    CAST(SUBSTRING(@spans, 8 * @position - 3, 4) AS int)
            );
            IF @slot_number = 0
                SELECT @slot_opened = 0, @slot_dialog = @handle;
            ELSE IF @slot_number <> @slot_opened OR @slot_dialog IS NULL
            BEGIN
                SAVE TRANSACTION ssb_before_slot;
                BEGIN TRY
                    IF @slot_number <> @slot_opened
                    BEGIN
                        SELECT
                            @slot_opened = 0,
                            @slot_overflow = CAST(SUBSTRING(@slots, 24 * @slot_number - 23, 16) AS uniqueidentifier),
                            @slot_rules = CAST(SUBSTRING(@slots, 24 * @slot_number - 7, 4) AS int),
                            @slot_destination = CAST(SUBSTRING(@slots, 24 * @slot_number - 3, 4) AS int);
                        IF @slot_destination = 0
                            SELECT
                            @slot_text = @open_slot0,
                            @slot_from = @from0,
                            @slot_to = @to0,
                            @slot_contract = @contract0,
                            @slot_broker = @broker0,
                            @slot_is_declared = @is_declared0;
                        EXEC sp_executesql @slot_text,
                            N'@related uniqueidentifier, @overflow uniqueidentifier, @from nvarchar(256), @to nvarchar(256),
                            @contract nvarchar(256), @instance nvarchar(128), @slot_instance nvarchar(128), @is_declared int,
                            @rule_service nvarchar(256), @rule_instance nvarchar(128), @allowed_rules int,
                            @handle uniqueidentifier OUTPUT, @group uniqueidentifier OUTPUT',
                            @handle, @slot_overflow, @slot_from, @slot_to,
                            @slot_contract, @slot_broker, @slot_broker, @slot_is_declared,
                            @slot_to, @slot_broker, @slot_rules,
                            @slot_dialog OUTPUT, @slot_group OUTPUT;
                        SET @slot_opened = @slot_number;
                    END;
                    IF @slot_dialog IS NULL
                        EXEC [ssbroker_internal].[hand_over]
                        @slot_group, @slot_from, @slot_to, @slot_contract, @slot_broker, @type, @slot_body;
                END TRY
                BEGIN CATCH
                    IF XACT_STATE() = 1
                    BEGIN
                        BEGIN TRY
                            ROLLBACK TRANSACTION ssb_before_slot;
                        END TRY
                        BEGIN CATCH
                            IF @@TRANCOUNT > 0
                                ROLLBACK TRANSACTION;
                            THROW;
                        END CATCH;
                        SAVE TRANSACTION ssb_before_slot;
                    END;
                    THROW;
                END CATCH;
            END;
            IF @slot_dialog IS NOT NULL
                SEND ON CONVERSATION @slot_dialog MESSAGE TYPE @type (@slot_body);
        END;
    END;
END TRY
BEGIN CATCH
    IF XACT_STATE() = 1
    BEGIN
        BEGIN TRY
            ROLLBACK TRANSACTION ssb_before_messages;
        END TRY
        BEGIN CATCH
            IF @@TRANCOUNT > 0
                ROLLBACK TRANSACTION;
            THROW;
        END CATCH;
        SAVE TRANSACTION ssb_before_messages;
    END;
    SELECT @position - 1 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    RETURN;
END CATCH;
SET LOCK_TIMEOUT -1;
COMMIT TRANSACTION;
SELECT 1 AS is_committed;
SET IMPLICIT_TRANSACTIONS ON;
-- parameter @count int
-- parameter @runs varbinary(max)
-- parameter @spans varbinary(max)
-- parameter @bodies varbinary(max)
-- parameter @slot_numbers varbinary(max)
-- parameter @open_slot0 nvarchar(max)
-- parameter @from0 nvarchar(256)
-- parameter @to0 nvarchar(256)
-- parameter @contract0 nvarchar(256)
-- parameter @broker0 nvarchar(128)
-- parameter @is_declared0 int
-- parameter @slots varbinary(max)
-- parameter @can_move varbinary(max)
-- parameter @handles varbinary(max)
-- parameter @checks int
