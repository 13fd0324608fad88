-- Records that @queue has a living consumer of jobs. One of its replicas writes that every ten seconds.
DECLARE @is_known int = 0, @seen datetime2(3), @now datetime2(3) = SYSUTCDATETIME();
SELECT @is_known = 1, @seen = consumer_seen FROM $(job_queues) WITH (NOLOCK, FORCESEEK) WHERE queue_name = @queue;
IF @is_known = 0
    INSERT INTO $(job_queues) (queue_name, consumer_seen)
    SELECT @queue, @now
    WHERE NOT EXISTS (SELECT 1 FROM $(job_queues) WITH (UPDLOCK, HOLDLOCK, FORCESEEK) WHERE queue_name = @queue);
ELSE IF @seen IS NULL OR @seen NOT BETWEEN DATEADD(second, -10, @now) AND DATEADD(second, 10, @now)
    UPDATE q SET consumer_seen = @now
    FROM $(job_queues) AS q WITH (ROWLOCK, FORCESEEK)
    WHERE queue_name = @queue;
