-- Sends each message on a new dialog. It returns one row with rule_kind, and then the rows of send_each.sql. Before the
-- last of those, one row has separate_dialogs: 16 bytes for each dialog that carries a message.
--
-- $(variables), $(read_run), $(send_next): the files in packed/sql that read the @count messages from the parameters.
-- @is_own: 1 if the request has a transaction of its own.
SET NOCOUNT ON;
$(variables)
-- read_rule.sql
$(read_rule)
SELECT @rule_kind AS rule_kind;
DECLARE @state int = 1, @separate_dialogs varbinary(max) = 0x;
IF @is_own = 1
    BEGIN TRANSACTION;
WHILE @position < @count AND @state = 1
BEGIN
    $(read_run)
    SAVE TRANSACTION ssb_before_dialog;
    -- An error here concerns all messages.
    BEGIN TRY
        $(begin_separately)
    END TRY
    BEGIN CATCH
        IF @is_own = 1 AND @@TRANCOUNT > 0
            ROLLBACK TRANSACTION;
        THROW;
    END CATCH;
    BEGIN TRY
        -- note_identifier.sql, or nothing
        $(note_identifier)
        $(send_next)
        SET @separate_dialogs += CAST(@handle AS binary(16));
    END TRY
    BEGIN CATCH
        SET @state = XACT_STATE();
        -- A rejected message leaves no dialog behind.
        IF @state = 1
        BEGIN
            $(roll_back_to_savepoint)
        END;
        SELECT @position - 1 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    END CATCH;
END;
SELECT @separate_dialogs AS separate_dialogs;
-- No later message may use the last dialog.
SET @handle = NULL;
-- commit_own.sql or report_joined.sql
$(conclusion)
