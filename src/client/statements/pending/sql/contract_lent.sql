-- Returns one row: contract, that of the conversation @handle. It is NULL before schema version 9.
DECLARE @contract nvarchar(256);
IF EXISTS (
    SELECT 1
    FROM sys.parameters WITH (NOLOCK)
    WHERE object_id = OBJECT_ID(N'ssbroker.pending_messages') AND name = N'@contract'
)
    -- No message has a higher number, so the procedure's own result is empty.
    EXEC [ssbroker].[pending_messages] @handle, 9223372036854775807, @contract OUTPUT;
SELECT @contract AS contract;
