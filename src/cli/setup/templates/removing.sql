{% from "shared" import explain_timeout %}
{# What the teardown of two services shares with the script of `init --remove`. #}

{# Runs the caller's statements in one transaction. It declares the variables of the other macros. #}
{% macro all_or_nothing() %}
DECLARE @delete_messages bit = 0; -- Set it to 1 to delete the messages too.
DECLARE @statement nvarchar(max), @handle uniqueidentifier, @body nvarchar(max);
SET XACT_ABORT ON;
SET LOCK_TIMEOUT 5000;
BEGIN TRY
    BEGIN TRANSACTION;
{{ caller() }}
    COMMIT;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK;
    SET XACT_ABORT OFF;
    SET LOCK_TIMEOUT -1;
    IF ERROR_NUMBER() <> 1222 THROW;
{{ explain_timeout("the queues and services") }}
END CATCH;
SET XACT_ABORT OFF;
SET LOCK_TIMEOUT -1;
{% endmacro %}

{# Runs the caller's statements for each row of `query`, with its columns in `variables`. #}
{% macro for_each(cursor, variables, query) %}
    DECLARE {{ cursor|word }} CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        {{ query|word }};
    OPEN {{ cursor|word }};
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM {{ cursor|word }} INTO {{ variables|word }};
        IF @@FETCH_STATUS <> 0 BREAK;
{{ caller() }}
    END;
    DEALLOCATE {{ cursor|word }};
{% endmacro %}

{# Prints the Error messages among the rows of `source`, which has the columns of a queue. #}
{% macro print_errors(source) %}
{% set query %}
SELECT conversation_handle, CAST(message_body AS nvarchar(max))
        FROM {{ source|word }}
        WHERE status NOT IN (0, 3) AND message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'
{%- endset %}
{% call for_each("errors", "@handle, @body", query) %}
        PRINT CONCAT(N'Deleting the Error message of conversation ', @handle, N': ',
            REPLACE(SUBSTRING(@body, CHARINDEX(N'<Code>', @body), 3500), N'</Error>', N''));
{% endcall %}
{% endmacro %}
