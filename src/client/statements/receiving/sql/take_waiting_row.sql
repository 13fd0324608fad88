-- Fragment: takes one due row of ssbroker.retries, or one requeued row of ssbroker.dead_letters. It deletes the row as
-- RECEIVE does with a message: the row is gone at the commit, and back after a rollback.
--
-- $(table), $(due): retries and due, or dead_letters and parked.
-- $(rows): that table WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK), and a WHERE clause for the rows of this queue.
-- $(locked_rows): the same WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK).
-- $(is_requeued): the condition for a requeued dead letter. Among the retries, only such a row has no enqueue time.
-- $(queue_lock), $(lock_prefix): the name of the queue's lock for letters in flight, and how that of a group begins.
-- $(output): the columns of the message, for the client or INTO @received.
DECLARE @id bigint, @handle uniqueidentifier, @is_requeued int, @due datetime2(3), @lock int, @resource nvarchar(255);
DECLARE @seen TABLE (handle uniqueidentifier);
WHILE 1 = 1
BEGIN
    SET @id = NULL;
    SELECT TOP (1)
        @id = id,
        @handle = conversation_handle,
        @is_requeued = CASE WHEN $(is_requeued) THEN 1 ELSE 0 END
    FROM $(rows)
        AND $(due) <= SYSUTCDATETIME()
        AND NOT ($(is_requeued) AND conversation_handle IN (SELECT handle FROM @seen))
    ORDER BY $(due), id;
    IF @id IS NULL OR @is_requeued = 0
        BREAK;

    -- The requeued dead letters of a conversation keep their order. This lock skips a conversation whose first row is
    -- in flight, because READPAST hides that row.
    INSERT INTO @seen (handle) VALUES (@handle);
    SET @resource = N'ssbroker.requeued.' + CONVERT(nvarchar(36), @handle);
    EXEC @lock = sp_getapplock
        @Resource = @resource, @LockMode = N'Exclusive', @LockOwner = N'Transaction', @LockTimeout = 0;
    IF @lock < 0
        CONTINUE;

    -- The first requeued row of that conversation is taken in place of the row that was found.
    SET @due = NULL;
    SELECT TOP (1) @id = id, @due = $(due)
    FROM $(rows) AND $(is_requeued) AND conversation_handle = @handle
    ORDER BY message_sequence_number;
    IF @due <= SYSUTCDATETIME()
        BREAK;

    -- The first row is not due yet, so the later rows are deferred to its due time.
    WITH later AS (
        SELECT *
        FROM $(locked_rows) AND $(is_requeued) AND conversation_handle = @handle AND $(due) < @due
    )
    UPDATE later
    SET $(due) = @due;
END;

-- A rollback to a savepoint releases the row locks that were taken after it. So the row is locked before its savepoint.
-- Otherwise another reader could take a failed message before its attempt and its next due time are written.
DECLARE @locked_id bigint, @group uniqueidentifier;
SELECT @locked_id = id, @group = conversation_group_id
FROM [ssbroker].[$(table)] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK)
WHERE id = @id AND $(due) <= SYSUTCDATETIME();

-- Other readers cannot see a deleted row. These locks tell them that the messages of its group still have to wait.
IF @locked_id IS NOT NULL AND @is_requeued = 1
BEGIN
    SET @resource = $(queue_lock);
    EXEC sp_getapplock @Resource = @resource, @LockMode = N'Shared', @LockOwner = N'Transaction', @LockTimeout = 1000;
    SET @resource = N'$(lock_prefix)' + CONVERT(nvarchar(36), @group);
    EXEC sp_getapplock @Resource = @resource, @LockMode = N'Shared', @LockOwner = N'Transaction', @LockTimeout = 1000;
END;
SAVE TRANSACTION ssb_before_receive;

WITH taken AS (
    SELECT *
    FROM [ssbroker].[$(table)] WITH (UPDLOCK, READPAST, ROWLOCK, READCOMMITTEDLOCK)
    WHERE id = @locked_id
)
DELETE FROM taken
OUTPUT $(output)
