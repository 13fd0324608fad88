-- Returns a row for each queue of the selected dead letters: queue_name; has_consumer, which is NULL if the database does not record
-- who reads that queue; and unproven, the first letter that no consumer has attempted or stored, if there is one.
--
-- $(selected): the condition of a selector.
SET NOCOUNT ON;
DECLARE @queue nvarchar(300), @unproven bigint, @has_consumer bit;
DECLARE queues CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT queue_name, MIN(CASE WHEN attempts = 0 AND cause <> N'cancelled' THEN id END)
    FROM [ssbroker].[dead_letters] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
    WHERE $(selected)
    GROUP BY queue_name;
OPEN queues;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM queues INTO @queue, @unproven;
    IF @@FETCH_STATUS <> 0
        BREAK;

    SET @has_consumer = NULL;
    IF HAS_PERMS_BY_NAME(N'ssbroker_internal.has_consumer', N'OBJECT', N'EXECUTE') = 1
        EXEC [ssbroker_internal].[has_consumer] @queue, @has_consumer OUTPUT;
    SELECT @queue AS queue_name, @has_consumer AS has_consumer, @unproven AS unproven;
END;
