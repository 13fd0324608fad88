-- Fragment of wait_for_messages.sql: calls a periodic check. If that fails, its row is missing from the response, and
-- the client repeats it in a request of its own.
BEGIN TRY
    $(call)
END TRY
BEGIN CATCH
END CATCH;
