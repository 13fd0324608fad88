-- Whether some bytes contain the text in the parameter $(text), whose UTF-8 is in $(text)_utf8.
(
    CHARINDEX($(text) COLLATE Latin1_General_BIN2, CAST($(content) AS nvarchar(max)) COLLATE Latin1_General_BIN2) > 0
    -- UTF-16 can begin at an odd offset of binary data. Bytes of even length may be UTF-16 as a whole, and are not shifted.
    OR DATALENGTH($(content)) % 2 = 1 AND CHARINDEX($(text) COLLATE Latin1_General_BIN2,
        CAST(SUBSTRING($(content), 2, 2147483647) AS nvarchar(max)) COLLATE Latin1_General_BIN2) > 0
    OR CHARINDEX(CAST($(text)_utf8 AS varchar(4000)) COLLATE Latin1_General_BIN2,
        CAST($(content) AS varchar(max)) COLLATE Latin1_General_BIN2) > 0
    -- In a database with another code page, COLLATE turns different bytes into the same question mark.
    AND CHARINDEX(CONVERT(varchar(8000), $(text)_utf8, 2), CONVERT(varchar(max), $(content), 2)) > 0
)
