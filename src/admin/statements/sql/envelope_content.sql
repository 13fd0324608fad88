-- The bytes of a body without the headers of its envelope (values/envelope.rs). Their random ids would match short texts.
CASE WHEN SUBSTRING($(body), 1, 8) = 0x89535342450D0A1A
    THEN SUBSTRING($(body), 25 + (CAST(SUBSTRING($(body), 16, 1) + SUBSTRING($(body), 15, 1)
        + SUBSTRING($(body), 14, 1) + SUBSTRING($(body), 13, 1) AS int) & 268435455), 2147483647)
    ELSE $(body)
END
