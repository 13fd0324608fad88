-- Returns one row about the service @to: the activation procedure of its queue, and its rule as a target. Each is NULL
-- if there is none, or if this login cannot see it.

-- read_rule.sql
$(read_rule)
SELECT CAST(@rule AS nvarchar(30)) AS target_rule, (
    SELECT q.activation_procedure
    FROM sys.services AS s WITH (NOLOCK)
    JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id
    WHERE s.name = @to
) AS activation_procedure;
