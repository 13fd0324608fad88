-- Checks together whether the dialogs of the taken jobs are shared, so that the jobs need not search the endpoints one by
-- one when they end their conversations.
IF @wanted - @left > 1
BEGIN TRY
    DECLARE @taken_handles varbinary(max) = 0x, @taken_count int;
    DECLARE taken_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT DISTINCT w.conversation_handle FROM $(leased_rows);
    OPEN taken_dialogs;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM taken_dialogs INTO @handle;
        IF @@FETCH_STATUS <> 0
            BREAK;
        SET @taken_handles += CAST(@handle AS binary(16));
    END;
    DEALLOCATE taken_dialogs;

    SET @taken_count = DATALENGTH(@taken_handles) / 16;
    -- guard/sql/report_sharing.sql, as a string literal
    EXEC sp_executesql $(report_sharing), N'@handles varbinary(max), @count int', @taken_handles, @taken_count;
END TRY
BEGIN CATCH
    -- The take is committed, so no error may keep its jobs from running. Each then checks its own dialog.
    SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
        ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
