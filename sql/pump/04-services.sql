-- Services: the route to a service, where it is, and what reads its queue.

CREATE OR ALTER FUNCTION [ssbroker_internal].[route_of] (
    @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128)
) RETURNS binary(32) AS
BEGIN
    -- If a name contains the separator, the lengths keep two routes from having the same text.
    RETURN HASHBYTES('SHA2_256',
        CONCAT(@from, NCHAR(10), @to, NCHAR(10), @contract, NCHAR(10), @instance,
            CASE
                WHEN CHARINDEX(NCHAR(10), CONCAT(@from, @to, @contract, @instance) COLLATE Latin1_General_BIN2) > 0
                    THEN CONCAT(NCHAR(10), DATALENGTH(@from), N' ', DATALENGTH(@to), N' ', DATALENGTH(@contract))
                END));
END;
GO
-- Only the pump and the watches send from and to these services.
CREATE OR ALTER FUNCTION [ssbroker_internal].[is_reserved] (@service nvarchar(4000)) RETURNS bit AS
BEGIN
    RETURN CASE WHEN @service = N'//ssbroker/pump' OR @service LIKE N'//ssbroker/watch/%' THEN 1 ELSE 0 END;
END;
GO
-- Whether dialogs to this service stay in this database, where the pump can see their target.
CREATE OR ALTER FUNCTION [ssbroker_internal].[is_local] (@service nvarchar(256), @instance nvarchar(128)) RETURNS bit AS
BEGIN
    IF NOT EXISTS (SELECT 1 FROM sys.services WITH (NOLOCK) WHERE name = @service) RETURN 0;
    DECLARE @own nvarchar(128) = (
        SELECT CAST(service_broker_guid AS nvarchar(36))
        FROM sys.databases WITH (NOLOCK)
        WHERE database_id = DB_ID());
    IF @instance IS NOT NULL RETURN CASE WHEN UPPER(@instance) IN (N'CURRENT DATABASE', @own) THEN 1 ELSE 0 END;
    RETURN CASE
        WHEN EXISTS (
            SELECT 1
            FROM sys.routes WITH (NOLOCK)
            WHERE remote_service_name = @service AND (UPPER(address) <> N'LOCAL' OR UPPER(broker_instance) <> @own))
            THEN 0
        ELSE 1
        END;
END;
GO
CREATE OR ALTER FUNCTION [ssbroker_internal].[activation_procedure] (@service nvarchar(256)) RETURNS nvarchar(776) AS
BEGIN
    DECLARE @queue int = (SELECT service_queue_id FROM sys.services WITH (NOLOCK) WHERE name = @service);
    RETURN (SELECT activation_procedure FROM sys.service_queues WITH (NOLOCK) WHERE object_id = @queue);
END;
GO
-- The quoted name of a service's queue, or NULL.
CREATE OR ALTER FUNCTION [ssbroker_internal].[queue_of_service] (@service nvarchar(256)) RETURNS nvarchar(600) AS
BEGIN
    DECLARE @queue int = (SELECT service_queue_id FROM sys.services WITH (NOLOCK) WHERE name = @service);
    RETURN QUOTENAME(OBJECT_SCHEMA_NAME(@queue)) + N'.' + QUOTENAME(OBJECT_NAME(@queue));
END;
GO
