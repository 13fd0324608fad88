-- What the catalog says about messages from the service @from to the service @to. It returns the results of target.sql, perhaps
-- that of describe_schedule, and one last row:
--     may_be_elsewhere  0 if no other database can be the target's
--     sender_procedure  the user's activation procedure on the sender's queue, if there is one
--
-- @names_instance: 1 if the dialogs name a broker instance, so that other databases need no search.
$(target)

DECLARE @may_be_elsewhere bit = 1, @database sysname, @database_id int = 0, @searched int = 0, @search nvarchar(500);
IF NOT EXISTS (SELECT 1 FROM sys.services WITH (NOLOCK) WHERE name = @to)
    AND NOT EXISTS (SELECT 1 FROM sys.routes WITH (NOLOCK) WHERE remote_service_name = @to)
BEGIN
    BEGIN TRY
        -- The procedure sees the services and routes that are hidden from this login.
        IF HAS_PERMS_BY_NAME(N'ssbroker_internal.describe_schedule', N'OBJECT', N'EXECUTE') = 1
            EXEC [ssbroker_internal].[describe_schedule] @from, N'', @to;
        IF @names_instance = 1 OR HAS_PERMS_BY_NAME(NULL, NULL, N'VIEW ANY DATABASE') = 1
            SET @may_be_elsewhere = 0;

        WHILE @may_be_elsewhere = 0 AND @names_instance = 0
        BEGIN
            SET @database = NULL;
            SELECT TOP (1) @database = name, @database_id = database_id
            FROM sys.databases WITH (NOLOCK)
            WHERE database_id > @database_id AND database_id <> DB_ID() AND is_broker_enabled = 1
            ORDER BY database_id;
            IF @database IS NULL BREAK;

            SET @searched += 1;
            SET @search = N'SELECT @found = COUNT(*) FROM ' + QUOTENAME(@database) + N'.sys.services WITH (NOLOCK) WHERE name = @to;';
            -- A user's database may hide the service. The four system databases are searched as far as the login sees them.
            IF @searched > 50
                OR (@database_id > 4 AND ISNULL(HAS_PERMS_BY_NAME(QUOTENAME(@database), N'DATABASE', N'VIEW DEFINITION'), 0) = 0)
                SET @may_be_elsewhere = 1;
            ELSE IF @database_id > 4 OR HAS_DBACCESS(@database) = 1
                EXEC sp_executesql @search, N'@to nvarchar(256), @found bit OUTPUT', @to, @may_be_elsewhere OUTPUT;
        END;
    END TRY
    BEGIN CATCH
        SET @may_be_elsewhere = 1;
        SELECT ERROR_NUMBER() AS ssb_caught, ERROR_MESSAGE() AS error_message,
            ERROR_PROCEDURE() AS error_procedure, ERROR_LINE() AS error_line;
    END CATCH;
END;

SELECT @may_be_elsewhere AS may_be_elsewhere, (
    SELECT q.activation_procedure
    FROM sys.services AS s WITH (NOLOCK)
    JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id
    WHERE s.name = @from AND q.is_activation_enabled = 1 AND LEFT(q.activation_procedure, 19) <> N'[ssbroker_internal]'
) AS sender_procedure;
