{% from "shared" import append_rows, join_role, lacks, lacks_receive_on_q, see_message_types %}
{# What `--sender-login` gets for an existing queue. Its sending service is not known, so no owner changes. #}
DECLARE @grants nvarchar(max) = N'', @to nvarchar(300) = CONCAT(N' TO ', {{ sender_login|name|text }}, N';');
DECLARE @sender int = USER_ID({{ sender_login|text }}), @queue int = OBJECT_ID({{ queue|queue|text }});
{% call append_rows("grants") %}
    SELECT CONCAT(N'GRANT SEND ON SERVICE::', QUOTENAME(s.name), @to) COLLATE Latin1_General_BIN2
    FROM sys.services AS s
    WHERE s.service_queue_id = @queue
        AND s.principal_id <> @sender
        AND {{ lacks("SEND", 17, "s.service_id"|word, sender_login) }}
    UNION
    SELECT CONCAT(N'GRANT REFERENCES ON CONTRACT::', QUOTENAME(c.name), @to) COLLATE Latin1_General_BIN2
    FROM sys.services AS s
    JOIN sys.service_contract_usages AS offered ON offered.service_id = s.service_id
    JOIN sys.service_contracts AS c ON c.service_contract_id = offered.service_contract_id
    WHERE s.service_queue_id = @queue
        AND ISNULL(c.principal_id, 0) <> @sender
        AND {{ lacks("REFERENCES", 16, "c.service_contract_id"|word, sender_login) }}
    UNION
    -- SEND needs RECEIVE on the sender's own queue. A queue that has a service of another owner is not its own.
    SELECT CONCAT(N'GRANT RECEIVE ON ', QUOTENAME(SCHEMA_NAME(q.schema_id)), N'.', QUOTENAME(q.name), @to)
        COLLATE Latin1_General_BIN2
    FROM sys.service_queues AS q
    WHERE q.object_id IN (SELECT service_queue_id FROM sys.services WHERE principal_id = @sender)
        AND q.object_id NOT IN (SELECT service_queue_id FROM sys.services WHERE principal_id <> @sender)
        AND {{ lacks_receive_on_q(sender_login) }};
{% endcall %}
EXEC (@grants);
{{ see_message_types(sender_login, queue) }}
{{ join_role("ssbroker_sender", sender_login) }}
{{ join_role("ssbroker_consumer", sender_login) }}
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE principal_id = @sender)
    PRINT CONCAT(N'Warning: the user ', {{ sender_login|text }}, N' owns no service from which it could send. ',
        N'Make it the owner of its sending service, and run this script again.');
