-- The object ids of the library's message tables, with NULL for a missing table.
SELECT
    OBJECT_ID(N'ssbroker.attempts', N'U') AS attempts,
    OBJECT_ID(N'ssbroker.dead_letters', N'U') AS dead_letters,
    OBJECT_ID(N'ssbroker.retries', N'U') AS retries,
    OBJECT_ID(N'ssbroker.work_items', N'U') AS work_items,
    OBJECT_ID(N'ssbroker.handled_messages', N'U') AS handled_messages;
