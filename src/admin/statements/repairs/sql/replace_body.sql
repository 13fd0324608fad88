-- Replaces the body of a row of $(table) by @new, if it is still @old.
--
-- $(row): id = @id, and for a dead letter that it has not been requeued.
UPDATE $(table)
SET message_body = @new
WHERE $(row)
    AND ISNULL(message_body, 0x) = ISNULL(@old, 0x)
    -- The length is compared too, because = ignores trailing zero bytes.
    AND ISNULL(DATALENGTH(message_body), 0) = ISNULL(DATALENGTH(@old), 0);
