-- Delays: releasing the messages whose time has come.

-- Releases the messages of slots, and moves up to 1,000 others to the log. Those of the library that have a key but no
-- slot, or require encryption, get five more seconds, in which a program that runs `run_delayed` sends them on its own
-- dialogs. The pump's dialogs do not require encryption.
--
-- The messages that become due within 100 ms of a release share the next one, unless that release was full. The caller
-- keeps that time in @not_before. A message counts as due if its time has come at @now.
CREATE OR ALTER PROCEDURE [ssbroker_internal].[release_due]
    @next_due datetime2(3) OUTPUT, @not_before datetime2(3) = NULL OUTPUT, @now datetime2(3) = NULL
AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @library_due datetime2(3), @keyed_due datetime2(3), @first bigint, @count int, @has_more bit = 0;
    SET @now = ISNULL(@now, SYSUTCDATETIME());

    SELECT @next_due = (
            SELECT MIN(due) FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)),
        @library_due = (
            SELECT MIN(due) FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK));

    -- The search for a message that does not wait can read many rows. So it runs only during those five seconds, and
    -- only that far.
    IF @library_due BETWEEN DATEADD(second, -5, @now) AND @now
    BEGIN
        SET @keyed_due = DATEADD(second, 5, @library_due);
        SELECT @library_due = ISNULL(MIN(due), @keyed_due)
        FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE due < @keyed_due AND (slot IS NOT NULL OR order_key IS NULL AND ISNULL(requires_encryption, 0) = 0);
    END;

    IF @next_due IS NULL OR @library_due < @next_due SET @next_due = @library_due;
    IF @next_due < @not_before SET @next_due = @not_before;
    IF @next_due IS NULL OR @next_due > @now RETURN;

    IF @library_due <= @now EXEC [ssbroker_internal].[release_slots] @now, @has_more OUTPUT;

    DECLARE @due TABLE (due datetime2(3) NOT NULL, number bigint NOT NULL, is_of_library bit NOT NULL);
    INSERT INTO @due
    SELECT TOP (1000) due, number, is_of_library
    FROM (
        SELECT due, number, 0
        FROM [ssbroker_internal].[scheduled] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE due <= @now
        UNION ALL
        SELECT due, id, 1
        FROM [ssbroker].[delayed_messages] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
        WHERE due <= @now
            AND slot IS NULL
            AND (order_key IS NULL AND ISNULL(requires_encryption, 0) = 0 OR due <= DATEADD(second, -5, @now))
    ) AS due_now (due, number, is_of_library)
    ORDER BY due, number;
    SET @count = @@ROWCOUNT;
    IF @count < 1000 AND @has_more = 0 SET @not_before = DATEADD(millisecond, 100, @now);
    IF @count = 0 RETURN;

    -- Another session may have taken or changed a row since then, so only the deleted rows move on.
    DECLARE @taken TABLE (
        due datetime2(3) NOT NULL,
        number bigint NOT NULL,
        from_service nvarchar(256) NOT NULL,
        to_service nvarchar(256) NOT NULL,
        contract nvarchar(256) NULL,
        instance nvarchar(128) NULL,
        order_key nvarchar(4000) NULL,
        type nvarchar(256) NOT NULL,
        body varbinary(max) NULL,
        requires_encryption bit NULL,
        problem nvarchar(200) NULL
    );

    BEGIN TRANSACTION;
    IF EXISTS (SELECT 1 FROM @due WHERE is_of_library = 0)
        DELETE s
        OUTPUT deleted.due, deleted.number, deleted.from_service_name, deleted.to_service_name, deleted.contract_name,
            deleted.order_key, deleted.message_type_name, deleted.message_body
        INTO @taken (due, number, from_service, to_service, contract, order_key, type, body)
        FROM @due AS d
        JOIN [ssbroker_internal].[scheduled] AS s WITH (ROWLOCK, FORCESEEK) ON s.due = d.due AND s.number = d.number
        WHERE d.is_of_library = 0;

    IF EXISTS (SELECT 1 FROM @due WHERE is_of_library = 1)
        DELETE m
        OUTPUT deleted.due, deleted.id, deleted.from_service_name, deleted.to_service_name,
            ISNULL(deleted.contract_name, N'DEFAULT'), deleted.broker_instance, deleted.order_key,
            deleted.message_type_name, deleted.message_body, deleted.requires_encryption
        INTO @taken
            (due, number, from_service, to_service, contract, instance, order_key, type, body, requires_encryption)
        FROM @due AS d
        JOIN [ssbroker].[delayed_messages] AS m WITH (ROWLOCK, FORCESEEK) ON m.due = d.due AND m.id = d.number
        WHERE d.is_of_library = 1;

    -- The trigger on delayed_messages rejects the reserved names, but older rows may have them.
    UPDATE @taken
    SET problem = IIF(requires_encryption = 1,
        (SELECT encryption_mark FROM [ssbroker_internal].[codes])
            + N'no pool with encryption sent the delayed message when it was due, '
            + N'and the pump cannot require encryption',
        N'the services of the pump and of watches are internal')
    WHERE requires_encryption = 1
        OR [ssbroker_internal].[is_reserved](from_service) = 1
        OR [ssbroker_internal].[is_reserved](to_service) = 1;
    IF @@ROWCOUNT > 0
        INSERT INTO [ssbroker].[unsent] (noted, from_service_name, to_service_name, contract_name, broker_instance,
            message_type_name, reason, message_body, message_sequence_number)
        SELECT @now, from_service, to_service, contract, instance, type, problem, body, IIF(order_key IS NULL, 0, NULL)
        FROM @taken
        WHERE problem IS NOT NULL
        ORDER BY due, number;

    -- A key gets the same lane as in `append`.
    EXEC [ssbroker_internal].[take_numbers] @count, @first OUTPUT;
    INSERT INTO [ssbroker_internal].[outgoing] WITH (ROWLOCK) (number, route, lane, from_service_name, to_service_name,
        contract_name, broker_instance, message_type_name, message_body)
    SELECT @first + ROW_NUMBER() OVER (ORDER BY t.due, t.number) - 1,
        [ssbroker_internal].[route_of](t.from_service, t.to_service, t.contract, t.instance),
        IIF(t.order_key IS NULL, c.unordered_lane, 0) + CAST(SUBSTRING(
            HASHBYTES('SHA2_256', ISNULL(t.order_key, CAST(t.number AS nvarchar(20)))), 1, 1) AS int) % 16,
        t.from_service, t.to_service, t.contract, t.instance, t.type, t.body
    FROM @taken AS t
    CROSS JOIN [ssbroker_internal].[codes] AS c
    WHERE t.problem IS NULL;
    COMMIT;
END;
GO
