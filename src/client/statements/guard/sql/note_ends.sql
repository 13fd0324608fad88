-- Fragment: lets the rule for sharing dialogs judge the ends that follow. If this fails, the conversations are ended all the same.
--
-- $(handles), $(count): the handles with 16 bytes each, and their number.
-- $(is_rejected): 1 if the peer has ended the conversation with an error. Otherwise 0.
BEGIN TRY
    DECLARE @ending varbinary(max) = $(handles);
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.note_guarded_ends', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[note_guarded_ends] @ending, $(count), $(is_rejected);
END TRY
BEGIN CATCH
    IF XACT_STATE() <> 1
        THROW;
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
