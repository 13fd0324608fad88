-- Fragment: the body of message number @position, counted from 1.
SUBSTRING(
    @bodies,
    CAST(SUBSTRING(@spans, 8 * @position - 7, 4) AS int),
    CAST(SUBSTRING(@spans, 8 * @position - 3, 4) AS int)
)
