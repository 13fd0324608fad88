-- Delays: releasing the messages whose time has come.

-- Moves up to 1,000 due messages to the log. Those of the library that have a key or require encryption get five more seconds, in
-- which a program that runs `run_delayed` sends them on its own dialogs. The pump's dialogs do not require encryption.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[release_due] @next_due datetime2(3) OUTPUT AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @now datetime2(3) = SYSUTCDATETIME(), @due datetime2(3), @number bigint, @is_ours bit, @from nvarchar(256),
        @to nvarchar(256), @contract nvarchar(256), @instance nvarchar(128), @key nvarchar(4000), @type nvarchar(256),
        @body varbinary(max), @is_taken bit, @library_due datetime2(3), @requires_encryption bit, @problem nvarchar(200);
    SELECT @next_due = (SELECT MIN(due) FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)),
        @library_due = (SELECT MIN(due) FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK));
    -- The search for a message without a key can read many rows. So it runs only during those five seconds, and only that far.
    IF @library_due BETWEEN DATEADD(second, -5, @now) AND @now
    BEGIN
        DECLARE @keyed_due datetime2(3) = DATEADD(second, 5, @library_due);
        SET @library_due = ISNULL((
            SELECT MIN(due) FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
            WHERE due < @keyed_due AND order_key IS NULL AND ISNULL(requires_encryption, 0) = 0), @keyed_due);
    END;
    IF @next_due IS NULL OR @library_due < @next_due SET @next_due = @library_due;
    IF @next_due IS NULL OR @next_due > @now RETURN;

    DECLARE due_messages CURSOR LOCAL STATIC FORWARD_ONLY READ_ONLY FOR
        SELECT TOP (1000) due, number, is_ours FROM (
            SELECT due, number, 1 FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) WHERE due <= @now
            UNION ALL
            SELECT due, id, 0 FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
            WHERE due <= @now AND (order_key IS NULL AND ISNULL(requires_encryption, 0) = 0 OR due <= DATEADD(second, -5, @now))
        ) AS due_now (due, number, is_ours) ORDER BY due, number;
    OPEN due_messages;
    BEGIN TRANSACTION;
    WHILE 1 = 1
    BEGIN
        FETCH NEXT FROM due_messages INTO @due, @number, @is_ours;
        IF @@FETCH_STATUS <> 0 BREAK;
        IF @is_ours = 1
        BEGIN
            SELECT @from = from_service_name, @to = to_service_name, @contract = contract_name, @instance = NULL,
                @key = order_key, @type = message_type_name, @body = message_body, @requires_encryption = 0
            FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, UPDLOCK) WHERE due = @due AND number = @number;
            DELETE FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK) WHERE due = @due AND number = @number;
            SET @is_taken = @@ROWCOUNT;
        END
        ELSE
        BEGIN
            SELECT @from = from_service_name, @to = to_service_name, @contract = ISNULL(contract_name, N'DEFAULT'),
                @instance = broker_instance, @key = order_key, @type = message_type_name, @body = message_body,
                @requires_encryption = requires_encryption
            FROM [ssbroker].[delayed_messages] WITH (UPDLOCK) WHERE id = @number;
            DELETE FROM [ssbroker].[delayed_messages] WHERE id = @number;
            SET @is_taken = @@ROWCOUNT;
        END;
        SET @problem = CASE
            WHEN @requires_encryption = 1 THEN (SELECT encryption_mark FROM [ssbroker_internal].[codes])
                + N'no pool with encryption sent the delayed message when it was due, and the pump cannot require encryption'
            -- The trigger on delayed_messages rejects these names, but older rows may have them.
            WHEN 1 IN ([ssbroker_internal].[is_reserved](@from), [ssbroker_internal].[is_reserved](@to))
                THEN N'the services of the pump and of watches are internal' END;
        IF @is_taken = 1 AND @problem IS NOT NULL
            INSERT INTO [ssbroker].[unsent] (noted, from_service_name, to_service_name, contract_name, broker_instance,
                message_type_name, reason, message_body, message_sequence_number)
            VALUES (@now, @from, @to, @contract, @instance, @type, @problem, @body, IIF(@key IS NULL, 0, NULL));
        ELSE IF @is_taken = 1 EXEC [ssbroker_internal].[append] @from, @to, @contract, @instance, @key, @type, @body;
    END;
    COMMIT;
END;
GO
