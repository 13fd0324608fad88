-- Fragment: reads @handle and @type if the message at @position starts a run. variables.sql has the layout of @runs.
IF @position = @run_end
BEGIN
    SELECT
        @handle = CAST(SUBSTRING(@runs, @at, 16) AS uniqueidentifier),
        @run_end = CAST(SUBSTRING(@runs, @at + 16, 4) AS int),
        @length = CAST(SUBSTRING(@runs, @at + 20, 4) AS int);
    IF @length > 0
        SET @type = CAST(SUBSTRING(@runs, @at + 24, @length) AS nvarchar(128));
    SET @at += 24 + @length;
END;
