-- Counts an attempt of the message (@handle, @sequence) unless it has @limit already, and returns its row.
--
-- @reason: why the attempt has failed.
-- $(name_queue), $(update_attempts) and $(read_attempts) are files in this folder.
$(name_queue)
$(update_attempts)
IF @@ROWCOUNT = 0
BEGIN TRY
    INSERT INTO [ssbroker].[attempts] (conversation_handle, message_sequence_number, attempts, last_reason, last_attempt, queue_id)
    VALUES (@handle, @sequence, SIGN(@limit), @reason, SYSUTCDATETIME(), @queue_id);
END TRY
BEGIN CATCH
    -- A reader that counts after a rollback holds no lock on the message, so another reader may have inserted the row
    -- since the UPDATE (error 2627). A range lock would block readers that count other messages.
    IF ERROR_NUMBER() <> 2627
        THROW;
    $(update_attempts)
END CATCH;
$(read_attempts)
