-- Fragment: calls a periodic check. If that fails, its row is missing from the response, and
-- the client repeats it in a request of its own.
BEGIN TRY
    $(call)
END TRY
BEGIN CATCH
    -- 1222: a lock timeout, which is usual because the call waits for no lock.
    IF ERROR_NUMBER() <> 1222
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
END CATCH;
