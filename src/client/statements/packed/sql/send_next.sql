-- Fragment: advances @position, and then sends the next body of the run. An empty body arrives as NULL.
-- The server runs this for every message, so it has as few statements as possible.
SET @body = SUBSTRING(@data, @at + 4, CAST(SUBSTRING(@data, @at, 4) AS int));
SELECT @at += 4 + DATALENGTH(@body), @position += 1;
SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);
