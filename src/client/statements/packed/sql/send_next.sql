-- Fragment: advances @position, and then sends the next body of the run. An empty body arrives as NULL.
-- The server runs this for every message, so it has as few statements as possible, and copies no body to a variable.
SET @position += 1;
SEND ON CONVERSATION @handle MESSAGE TYPE @type ($(body));
