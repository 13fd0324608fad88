-- Fragment of send_and_commit.sql: sends all messages in their order, or sends none and ends the request.
--
-- $(variables), $(read_run), $(send_next): the files in packed/sql that read the @count messages from the parameters.
--     If a message names a slot, the first and the last are slot_variables.sql and send_next_in_slot.sql.
-- @checks, @handles: how many dialogs are checked first, and their handles with 16 bytes each.
-- @can_move: one byte for each message, 0x01 if it can use another dialog.
-- $(wait): how many milliseconds the other messages wait for a locked dialog, or -1.
$(variables)

-- Returns one row (unusable) for each dialog that has ended or failed, before anything is sent or locked.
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
-- run_steps.sql, or nothing. It follows the savepoint, so that the whole request can be repeated.
$(steps)
BEGIN TRY
    WHILE @position < @count
    BEGIN
        $(read_run)
        IF SUBSTRING(@can_move, @position + 1, 1) = 0x01
        BEGIN
            -- SET LOCK_TIMEOUT 20, which is about as long as a commit takes
            $(hardly_wait)
        END
        ELSE
            SET LOCK_TIMEOUT $(wait);
        WHILE @position < @run_end
        BEGIN
            $(send_next)
        END;
    END;
END TRY
BEGIN CATCH
    -- The earlier messages are rolled back, but their dialogs stay locked.
    IF XACT_STATE() = 1
    BEGIN
        $(roll_back_to_savepoint)
    END;
    SELECT @position - 1 AS position, ERROR_NUMBER() AS error_number, ERROR_MESSAGE() AS error_message;
    RETURN;
END CATCH;
