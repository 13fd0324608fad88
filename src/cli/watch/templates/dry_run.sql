SET NOCOUNT ON;
{{ assess(false) }}
DECLARE @is_suspect bit = 0;
IF @is_intact = 0 AND @level < 2 EXEC [ssbroker_internal].[suspect_rows] @name, @is_suspect OUTPUT;
IF @is_suspect = 1 SELECT @level = 2, @reason = N'rows were added or removed without its trigger, unless a long write is still running';
SELECT @is_intact AS is_intact, CAST({{ repair_of() }} AS int) AS repair,
    COALESCE(CASE WHEN @level = 2 THEN @reason END, @missed, CASE WHEN @level = 1 THEN @reason END) AS reason;
