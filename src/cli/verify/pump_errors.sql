-- The errors that the pump and the triggers have stored. A database may have none of these tables, or older ones.
SET LOCK_TIMEOUT 5000;
IF COL_LENGTH(N'ssbroker_internal.held_lanes', N'reason') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''held_lanes.reason'', reason
        FROM ssbroker_internal.held_lanes WITH (NOLOCK);');
IF COL_LENGTH(N'ssbroker_internal.schedules', N'last_error') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''schedules.last_error'', last_error
        FROM ssbroker_internal.schedules WITH (NOLOCK)
        WHERE last_error IS NOT NULL;');
IF COL_LENGTH(N'ssbroker_internal.watches', N'last_error') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''watches.last_error'', last_error
        FROM ssbroker_internal.watches WITH (NOLOCK)
        WHERE last_error IS NOT NULL;');
IF COL_LENGTH(N'ssbroker_internal.caught_errors', N'reason') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''caught_errors of '' + step, reason
        FROM ssbroker_internal.caught_errors WITH (NOLOCK);');
-- A trigger's error stays in watch_notes until the pump runs. Both tables get one label, so that it is reported once.
IF COL_LENGTH(N'ssbroker_internal.watch_notes', N'stale_reason') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''watches.stale_reason'', stale_reason
        FROM ssbroker_internal.watch_notes WITH (NOLOCK)
        WHERE stale_reason LIKE N''its trigger has skipped a write%'';');
IF COL_LENGTH(N'ssbroker_internal.watches', N'stale_reason') IS NOT NULL
    EXEC (N'SELECT DISTINCT N''watches.stale_reason'', stale_reason
        FROM ssbroker_internal.watches WITH (NOLOCK)
        WHERE stale_reason LIKE N''its trigger has skipped a write%'';');
