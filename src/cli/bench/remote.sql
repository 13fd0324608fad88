-- One side of `ssbroker bench push` between two servers; `make.sql` has run before.
DROP SERVICE {{ far|name }};
CREATE ROUTE ssbroker_bench WITH SERVICE_NAME = {{ far|text }}, ADDRESS = {{ address|text }};
GO
{% if receives %}
GRANT SEND ON SERVICE::[ssbroker_bench/target] TO public;
{% else %}
-- An empty message shows whether the servers are set up. The readers do not count it.
DECLARE @probe uniqueidentifier, @status nvarchar(4000), @deadline datetime2 = DATEADD(second, 10, SYSUTCDATETIME());
BEGIN DIALOG @probe FROM SERVICE [ssbroker_bench/source] TO SERVICE 'ssbroker_bench/target'
    ON CONTRACT [ssbroker_bench/contract] WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @probe MESSAGE TYPE [ssbroker_bench/message];
WHILE NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints
    WHERE conversation_handle = @probe AND far_broker_instance IS NOT NULL AND state = 'CO')
BEGIN
    SET @status = GET_TRANSMISSION_STATUS(@probe);
    IF @status <> N'' OR SYSUTCDATETIME() > @deadline
    BEGIN
        SET @status = N'A message did not reach the other server: ' + REPLACE(COALESCE(NULLIF(@status, N''),
            N'It was not acknowledged within 10 seconds. Check --from-address.'), N'%', N'%%');
        THROW 50000, @status, 1;
    END;
    WAITFOR DELAY '00:00:00.020';
END;
{% endif %}
