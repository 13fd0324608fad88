-- Fragment of request.sql: records the request, so that its reply outlives the process.
--
-- @requester, @note: the name of the requester, and the caller's own note.
-- @seconds: how long to wait for the reply.
INSERT INTO [ssbroker].[waiters] (conversation_handle, requester, note, created, deadline, is_ended)
VALUES (@handle, @requester, @note, SYSUTCDATETIME(), DATEADD(second, @seconds, SYSUTCDATETIME()), 0);
