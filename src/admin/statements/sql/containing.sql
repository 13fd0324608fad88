-- Whether some bytes contain the text @searched, whose UTF-8 is @searched_utf8.
(
    CHARINDEX(@searched COLLATE Latin1_General_BIN2, CAST($(content) AS nvarchar(max)) COLLATE Latin1_General_BIN2) > 0
    -- UTF-16 can begin at an odd offset of binary data. Bytes of even length may be UTF-16 as a whole, and are not shifted.
    OR DATALENGTH($(content)) % 2 = 1 AND CHARINDEX(@searched COLLATE Latin1_General_BIN2,
        CAST(SUBSTRING($(content), 2, 2147483647) AS nvarchar(max)) COLLATE Latin1_General_BIN2) > 0
    OR CHARINDEX(CAST(@searched_utf8 AS varchar(1000)) COLLATE Latin1_General_BIN2,
        CAST($(content) AS varchar(max)) COLLATE Latin1_General_BIN2) > 0
    -- In a database with another code page, COLLATE turns different bytes into the same question mark.
    AND CHARINDEX(CONVERT(varchar(2000), @searched_utf8, 2), CONVERT(varchar(max), $(content), 2)) > 0
)
