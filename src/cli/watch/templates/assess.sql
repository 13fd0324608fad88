{# Finds out what the script of a watch has to do, without a change or a lock. A dry run does the same, but need not
   check the columns, which it has just read. #}
{% macro assess(checks_columns) %}
DECLARE @name nvarchar(100) = {{ name|text }}, @id int = OBJECT_ID({{ table|text }}, N'U'),
    @filter nvarchar(max) = {{ stored_filter|sql }}, @level tinyint, @column_level tinyint,
    @reason nvarchar(2048), @missed nvarchar(2048), @is_intact bit = 0;
IF @id IS NULL THROW 50000, N'The table of the watch does not exist.', 1;
IF EXISTS (SELECT 1
    FROM sys.sql_modules
    WHERE object_id = OBJECT_ID({{ names.reader|text }})
        AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30)
            > N'-- ssbroker schema version 014')
    THROW 50000, N'The watch has a later version than this script. Print the script again with a newer ssbroker.', 1;

-- The columns that the script was written for. The code of the key and of --where also depends on the details of their
-- types.
DECLARE @columns TABLE (name sysname NOT NULL, type sysname NOT NULL, details nvarchar(200) NULL,
    is_sent bit NOT NULL, is_key bit NOT NULL, is_order bit NOT NULL, is_filtered bit NOT NULL,
    is_compared bit NOT NULL);
INSERT INTO @columns
SELECT *
FROM (VALUES {{ column_rows|join(",\n    ")|sql }}
) AS v (name, type, details, is_sent, is_key, is_order, is_filtered, is_compared);
{% if checks_columns %}
DECLARE @problem nvarchar(2048) = (SELECT MIN(v.name)
    FROM @columns AS v
    WHERE NOT EXISTS (
        SELECT 1
        FROM sys.columns AS c
        WHERE c.object_id = @id
            AND c.name = v.name COLLATE CATALOG_DEFAULT
            AND v.type = TYPE_NAME(CASE
                WHEN c.user_type_id < 256 OR c.system_type_id = 240 THEN c.user_type_id
                ELSE c.system_type_id
            END) COLLATE DATABASE_DEFAULT
            AND (v.details IS NULL OR v.details = CONCAT(c.precision, N',', c.scale, N',', c.collation_name, N',',
                CASE WHEN v.is_key = 1 THEN c.max_length END) COLLATE DATABASE_DEFAULT)));
{% if has_all_columns and not is_upgrade %}
IF @problem IS NULL
    SELECT @problem = MIN(c.name)
    FROM sys.columns AS c
    WHERE c.object_id = @id AND c.is_hidden = 0
        AND NOT EXISTS (SELECT 1 FROM @columns AS v WHERE c.name = v.name COLLATE CATALOG_DEFAULT);
{% endif %}
SET @problem = N'The column ' + REPLACE(@problem, N'%', N'%%')
    + N' is new, missing, or has another type or collation than where this script was printed. '
    + N'Print it again with the same watch add command, from a database that has the table as it is here.';
IF @problem IS NOT NULL THROW 50000, @problem, 1;
{% endif %}

-- Another key needs a reload. Other columns need a backfill, and so do the updates that --changed has left out and now
-- would not. A watch of version 1 has not recorded its key.
DECLARE @before TABLE (name sysname NOT NULL, max_length int NOT NULL,
    is_sent bit NOT NULL, is_key bit NOT NULL, is_compared bit NOT NULL);
INSERT INTO @before
SELECT column_name, max_length, ISNULL(is_sent, 1), ISNULL(is_key, 0), ISNULL(is_compared, 0)
FROM [ssbroker_internal].[watched_columns] WITH (NOLOCK)
WHERE watch_name = @name;
SELECT @column_level = ISNULL(MAX(found), 0)
FROM (
    SELECT CASE
        WHEN ISNULL(b.is_key, 0) <> ISNULL(c.is_key, 0) AND EXISTS (SELECT 1 FROM @before WHERE is_key = 1) THEN 2
        WHEN ISNULL(b.is_sent, 0) <> ISNULL(c.is_sent, 0) THEN 1
        WHEN b.is_compared = 1 AND NOT EXISTS (SELECT 1 FROM @columns WHERE is_compared = 1) THEN 1
        WHEN c.is_compared = 1 AND ISNULL(b.is_compared, 0) = 0
            AND EXISTS (SELECT 1 FROM @before WHERE is_compared = 1) THEN 1
        ELSE 0
    END AS found
    FROM @before AS b
    FULL JOIN @columns AS c ON c.name = b.name
) AS compared
WHERE EXISTS (SELECT 1 FROM @before);

-- Another capture mode or --key puts the events of a row on another conversation, and needs a reload too. The ids of
-- the columns tell a new --key from a renamed one.
DECLARE @old_capture nvarchar(8), @old_key sysname;
SELECT @old_capture = capture, @old_key = key_column
FROM [ssbroker_internal].[watches] WITH (NOLOCK)
WHERE name = @name;
IF @old_capture <> {{ capture|text }}
    OR @old_capture IS NOT NULL AND ISNULL(@old_key, N'') <> ISNULL({{ key_column|sql }}, N'') AND EXISTS (
        SELECT 1
        FROM (SELECT column_id
            FROM [ssbroker_internal].[watched_columns] WITH (NOLOCK)
            WHERE watch_name = @name AND is_order = 1) AS b
        FULL JOIN (SELECT COLUMNPROPERTY(@id, name, 'ColumnId') AS column_id FROM @columns WHERE is_order = 1) AS c
            ON c.column_id = b.column_id
        WHERE b.column_id IS NULL OR c.column_id IS NULL)
    SET @column_level = 2;
EXEC [ssbroker_internal].[assess_change] @name, @id, {{ operations|text }}, {{ has_all_columns }}, @filter,
    @level OUTPUT, @reason OUTPUT;
{{ with_column_level() }}

-- Why a queue needs a reload. One that this script brings back gets it now only if the script sends rows anyway.
SELECT @missed = MIN(reason)
FROM [ssbroker_internal].[watch_problems]
WHERE watch_name = @name AND kind = 'queue';
{% if has_queue %}
IF @missed IS NULL{% if backfill == "never" %} AND @level > 0{% endif %} AND @name IN (SELECT name
    FROM [ssbroker_internal].[queueless_watches] WITH (NOLOCK)
    UNION ALL
    SELECT name
    FROM [ssbroker_internal].[removed_watches] WITH (NOLOCK))
    SET @missed = N'its queue has missed events while it was dropped';
{% endif %}
IF @level = 0 AND @missed IS NULL AND {{ repair_of() }} = 0
    EXEC [ssbroker_internal].[check_intact] @name, @id, {{ names.user|text }}, {{ fingerprint|text }},
        {{ has_queue }}, @is_intact OUTPUT;
{%- endmacro %}
{% macro with_column_level() -%}
IF @column_level > @level
    SELECT @level = @column_level, @reason = CASE
        WHEN @old_capture <> {{ capture|text }} THEN N'its capture mode has changed'
        ELSE N'its key, its columns or --changed have changed'
    END;
{%- endmacro %}
{% macro repair_of() -%}
[ssbroker_internal].[repair_of](@name, {{ capture|text }}, {{ operations|text }},
    CASE WHEN @missed IS NULL THEN @level ELSE 2 END, {{ repair|text }}, {{ backfill|text }})
{%- endmacro %}
