-- Copies a job to the history if @job_queue keeps one.
IF EXISTS (SELECT 1 FROM [ssbroker].[job_queues] WITH (NOLOCK, FORCESEEK) WHERE queue_name = @job_queue AND keep_seconds IS NOT NULL)
BEGIN
    -- record_finished.sql
    $(record_finished)
END;
