-- Fragment of send_batch.sql for the usual case of messages that have the same type and a body. It is a third as long
-- as batch_message.sql for each message, and has half as many parameters.
--
-- @type: the type of all messages.
-- @b0, @b1, and so on: the bodies. The messages use the last ones, so that no SEND needs a check for being used.
-- $(size): the number of those parameters, which is 5, 20 or 100.
SET @position = $(size) - @count;
-- One TRY surrounds all messages. The loop runs again only after a rejected message, and continues after it.
WHILE @position < $(size)
BEGIN
    BEGIN TRY
        -- One line for each body:
        -- IF @position = 0 BEGIN SET @position = 1; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@b0); END;
        $(sends)
    END TRY
    BEGIN CATCH
        SELECT @position - $(size_plus_one) + @count AS position, ERROR_NUMBER() AS error_number,
            ERROR_MESSAGE() AS error_message, XACT_STATE() AS transaction_state;
    END CATCH;
END;
