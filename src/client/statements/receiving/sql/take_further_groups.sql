-- Fragment: follows a RECEIVE, and takes one group after another from the queue $(queue), each as a result set. It stops
-- when nothing is ready, at $(max_messages) messages in all, or at $(max_groups) groups.
--
-- $(columns): those of the first RECEIVE.
DECLARE @first int = @@ROWCOUNT;
DECLARE @got int = @first, @left int = $(max_messages) - @first, @groups int = $(max_groups);
WHILE @left > 0 AND @groups > 1 AND @got > 0
BEGIN
    SET @groups -= 1;
    RECEIVE TOP (@left) $(columns) FROM $(queue);
    SET @got = @@ROWCOUNT;
    SET @left -= @got;
END;
