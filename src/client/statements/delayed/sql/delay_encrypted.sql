-- Like delay.sql, for a message that requires encryption. Returns a row if the table cannot record that, as before schema
-- version 7. A table that is hidden from this login is assumed to have the column.
IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NOT NULL
    AND COL_LENGTH(N'ssbroker.delayed_messages', N'requires_encryption') IS NULL
BEGIN
    -- delay.sql
    $(delay)
    SELECT 1 AS lacks_column;
END
ELSE
BEGIN
    DECLARE @moment datetime2(3) = $(due);
    -- Only dynamic SQL can name a column that may be missing.
    EXEC sp_executesql
        N'INSERT INTO [ssbroker].[delayed_messages] (
            due, from_service_name, to_service_name, contract_name, broker_instance, order_key, message_type_name,
            message_body, requires_encryption
        )
        VALUES (@moment, @from, @to, @contract, @instance, @key, @type, @body, 1);',
        N'@moment datetime2(3), @from nvarchar(256), @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128),
            @key nvarchar(400), @type nvarchar(256), @body varbinary(max)',
        @moment, @from, @to, @contract, @instance, @key, @type, @body;
END;
