{% from "shared" import check_owner %}
-- For a database that went back in time, by a restore or by a failover with data loss. It deletes no message.
--
-- The dialogs that senders share would count through the same sequence numbers again, and receivers would take new
-- messages for duplicates. So this script retires them. Run it as a member of db_owner before the senders start, and if
-- possible before you enable Service Broker. It can be run again.
{{ check_owner() }}
SET NOCOUNT ON;
DECLARE @remote_has_finished bit = 0; -- Set it to 1 when the consumers in other databases have no work left.
IF DB_NAME() IN (N'master', N'model', N'msdb', N'tempdb')
    THROW 50000, N'This is a system database. Connect to the restored database.', 1;
IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0 THROW 50000, N'Run this script as a member of db_owner.', 1;
IF @@TRANCOUNT > 0 THROW 50000, N'Run this script outside a transaction.', 1;

-- The groups of the library's dialogs have a mark. The dialogs to the pump's own service only wake it.
DECLARE @pooled TABLE (handle uniqueidentifier NOT NULL, service nvarchar(256) NOT NULL);
DECLARE @left TABLE (
    handle uniqueidentifier NOT NULL,
    service nvarchar(256) NOT NULL,
    is_answered bit NOT NULL,
    outcome varchar(10) NOT NULL
);

DECLARE @scans int = 0;
-- A scan without locks can miss a row while pages split.
WHILE @scans < 2
BEGIN
    INSERT INTO @pooled
    SELECT conversation_handle, far_service
    FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE is_initiator = 1
        AND state IN ('SO', 'CO')
        AND CONVERT(nchar(36), conversation_group_id) LIKE N'55B0C0DE-0004-%';
    IF OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
        INSERT INTO @pooled
        SELECT e.conversation_handle, e.far_service
        FROM [ssbroker_internal].[dialogs] AS d WITH (NOLOCK)
        JOIN sys.conversation_endpoints AS e WITH (NOLOCK) ON e.conversation_handle = d.conversation_handle
        WHERE d.is_retired = 0 AND e.state IN ('SO', 'CO') AND d.to_service_name <> N'//ssbroker/pump';
    SET @scans += 1;
END;

-- The dialogs that have had a reply. Their targets are expected to reply on the other dialogs too.
DECLARE @answered TABLE (handle uniqueidentifier NOT NULL, service nvarchar(256) NOT NULL);
INSERT INTO @answered
SELECT conversation_handle, far_service
FROM sys.conversation_endpoints WITH (NOLOCK)
WHERE is_initiator = 1 AND state = 'CO' AND receive_sequence > 0;

DECLARE @handle uniqueidentifier, @service nvarchar(256), @is_answered bit, @target_replies bit, @retired int = 0;
DECLARE pooled_dialogs CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
    SELECT DISTINCT p.handle, p.service, IIF(a.handle IS NULL, 0, 1) AS is_answered
    FROM @pooled AS p
    LEFT JOIN @answered AS a ON a.handle = p.handle
    ORDER BY is_answered;
OPEN pooled_dialogs;
WHILE 1 = 1
BEGIN
    FETCH NEXT FROM pooled_dialogs INTO @handle, @service, @is_answered;
    IF @@FETCH_STATUS <> 0 BREAK;
    SET @target_replies = IIF(EXISTS (SELECT 1 FROM @answered WHERE service = @service), 1, 0);

    -- While a dialog awaits its first reply, the answered ones stay. They show the next run that the target replies.
    IF @is_answered = 1 AND EXISTS (SELECT 1 FROM @left WHERE service = @service AND is_answered = 0) CONTINUE;
{% set resends = false %}
{% set is_restored = true %}
{% filter indent(4, true)|word %}
{% include "retire" %}
{% endfilter %}

    -- A dialog without keys is retired in spite of its pending messages.
    IF @outcome = 'retired' OR @outcome = 'busy' AND @lane <= -10 SET @retired += 1;
    ELSE IF @outcome <> 'over' INSERT INTO @left VALUES (@handle, @service, @is_answered, @outcome);
END;
DEALLOCATE pooled_dialogs;

PRINT CONCAT(N'Dialogs retired in ', DB_NAME(), N': ', @retired);
IF OBJECT_ID(N'ssbroker.wake_pump', N'P') IS NOT NULL EXEC [ssbroker].[wake_pump];

-- Watches of version 1 lack these columns.
IF COL_LENGTH(N'ssbroker_internal.watches', N'stale_level') IS NOT NULL
    EXEC (N'UPDATE [ssbroker_internal].[watches]
        SET stale_level = 2,
            stale_reason = N''its database went back in time, so consumers may have changes that the table has lost'';
        IF @@ROWCOUNT > 0
            PRINT N''The watches are stale. Repair their copies with: ssbroker watch refresh --all --yes'';');

IF EXISTS (SELECT 1 FROM @left)
BEGIN
    SELECT handle AS conversation_handle, service AS to_service,
        CASE outcome
            WHEN 'unread' THEN N'a reply is unread; receive it from the queue of the sender'
            WHEN 'busy'
                THEN N'a message is pending or awaits its reply; enable Service Broker, and let the consumer finish'
            WHEN 'dead' THEN N'a dead letter could no longer get its reply; requeue or purge it'
            WHEN 'remote'
                THEN N'a consumer in another database has not replied to every message; when it has finished, '
                    + N'set @remote_has_finished = 1 in this script'
            WHEN 'disabled' THEN N'the queue of the sender is disabled; enable it'
            ELSE N'another session has locked it; stop the senders, and let the consumer finish'
            END AS reason
    FROM @left
    ORDER BY service, handle;
    THROW 50000,
        N'The listed dialogs are not retired, so new messages on them can get ids that were already used. Remove each reason, and run this script again before you start the senders.',
        1;
END;
GO
