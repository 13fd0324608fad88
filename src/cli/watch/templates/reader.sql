{# The procedure that reads the table of a watch. `t` is the table, `c` its CHANGETABLE, and `p` a key with the columns
   `k0`, `k1` and so on. #}
{% macro tracked_events() %}
SELECT @first + p.position AS number, 0 AS lane, NULL AS row_key, p.operation,
    CASE p.operation WHEN N'd' THEN {{ key_json|sql }} ELSE N'null' END AS old_row,
    CASE p.operation WHEN N'd' THEN N'null' ELSE r.row_json END AS new_row
FROM {{ names.changes|sql }} AS p
OUTER APPLY (SELECT n.row_json
    FROM {{ dropped|sql }}
    CROSS APPLY (
        SELECT {{ row_json|sql }} AS row_json
        FROM {{ table|sql }} AS t
        WHERE {{ is_at_position|sql }}) AS n) AS r
WHERE p.part = @part AND (p.operation = N'd' OR r.row_json IS NOT NULL)
{% endmacro %}
{% macro read_rows() %}
SELECT CASE WHEN @is_last = 1 AND position = total THEN @first + @step + 1 ELSE @first + position - 1 END AS number,
    lane, NULL AS row_key, N'r' AS operation, N'null' AS old_row, row_json AS new_row
FROM (SELECT r.*, ROW_NUMBER() OVER (ORDER BY {{ position_order|sql }}) AS position, COUNT(*) OVER () AS total
    FROM @keys AS p
    CROSS APPLY (SELECT n.* FROM {{ dropped|sql }} CROSS APPLY (
        SELECT {{ lane|sql }} AS lane,
            {{ row_json|sql }} AS row_json
        FROM {{ table|sql }} AS t WITH (REPEATABLEREAD, FORCESEEK)
        WHERE {{ is_at_position|sql }}{{ where_filter("AND") }}) AS n) AS r) AS numbered
{% endmacro %}
{% macro reader() %}
CREATE OR ALTER PROCEDURE {{ names.reader|sql }} @is_backfill bit, @rows bigint OUTPUT, @only_locks bit = 0
WITH EXECUTE AS {{ names.user|text }} AS
BEGIN
    SET NOCOUNT ON;
    DECLARE @schema_version char(30) = '-- ssbroker schema version 014';
    DECLARE @fingerprint nchar(64) = {{ fingerprint|text }};
    DECLARE @name nvarchar(100) = {{ name|text }}, @id int, @step int, @done bigint, @since bigint, @begun bigint;
    SELECT @id = table_id, @step = backfill_step, @done = backfilled_rows, @since = tracked_version,
        @begun = begin_version
    FROM [ssbroker_internal].[watches] WITH (UPDLOCK)
    WHERE name = @name;
    IF ISNULL(OBJECT_ID({{ table|text }}), 0) <> @id THROW 50000, N'The table was renamed, replaced or dropped.', 1;
{% if not is_tracking %}
    IF @only_locks = 1 SELECT TOP (1) @rows = 0 FROM {{ table|sql }} WITH (TABLOCK, HOLDLOCK);
{% endif %}
{{ event_parts() }}
{% if is_tracking %}
    IF @is_backfill = 0 AND @since IS NOT NULL
    BEGIN
        DECLARE @until bigint = CHANGE_TRACKING_CURRENT_VERSION(), @begin bigint,
            @part bigint = (SELECT MIN(part) FROM {{ names.changes|sql }});
        IF CHANGE_TRACKING_MIN_VALID_VERSION(@id) IS NULL THROW 50000, N'Change tracking is disabled on the table.', 1;
        -- The changed keys are listed at once, in the order of their commits. Each call then sends a part of 5,000.
        IF @part IS NULL
        BEGIN
            IF @until > @since AND @since >= CHANGE_TRACKING_MIN_VALID_VERSION(@id)
            BEGIN
                -- A row that has changed again since @until is listed next time, unless that would miss its insert.
                INSERT INTO {{ names.changes|sql }} WITH (TABLOCK)
                SELECT r.number / 5000, r.number % 5000, r.operation, {{ key_aliases|sql }}
                FROM (
                    SELECT ROW_NUMBER() OVER (ORDER BY c.SYS_CHANGE_VERSION) - 1 AS number, {{ tracked_keys|sql }},
                        CASE c.SYS_CHANGE_OPERATION WHEN 'I' THEN N'c' WHEN 'U' THEN N'u' ELSE N'd' END AS operation
                    FROM CHANGETABLE(CHANGES {{ table|sql }}, @since) AS c
                    WHERE c.SYS_CHANGE_OPERATION IN ({{ tracked_operations|sql }})
                        AND (c.SYS_CHANGE_VERSION <= @until
                            OR c.SYS_CHANGE_OPERATION = 'I' AND c.SYS_CHANGE_CREATION_VERSION <= @until)) AS r;
                IF @@ROWCOUNT > 0 SET @part = 0;
            END;
            -- The cleanup, a TRUNCATE or a new start of change tracking has removed changes, possibly during that
            -- statement.
            SELECT @begin = begin_version FROM sys.change_tracking_tables WHERE object_id = @id;
            IF @since < CHANGE_TRACKING_MIN_VALID_VERSION(@id) OR @since > @until OR @begin <> @begun
            BEGIN
                DELETE FROM {{ names.changes|sql }};
                DELETE FROM {{ names.position|sql }};
                UPDATE [ssbroker_internal].[watches]
                SET begin_version = @begin, reloaded = SYSUTCDATETIME()
                WHERE name = @name;
                EXEC [ssbroker_internal].[start_backfill] @name, 1;
                SELECT @part = NULL, @rows = 1;
            END;
            IF @until <> @since UPDATE [ssbroker_internal].[watches] SET tracked_version = @until WHERE name = @name;
        END;
        IF @part IS NULL RETURN;
{{ nested(take_numbers("5000"), 2) }}
{{ nested(log(tracked_events()), 2) }}
        SET @rows = @@ROWCOUNT;
        -- A key without an event has no visible row. That row is hidden, unless a later change or a TRUNCATE has
        -- removed it.
        IF @rows < (SELECT COUNT(*) FROM {{ names.changes|sql }} WHERE part = @part)
            AND [ssbroker_internal].[has_row_security](@id) = 1
        BEGIN
            SELECT @since = tracked_version FROM [ssbroker_internal].[watches] WHERE name = @name;
            IF @begun = (SELECT begin_version FROM sys.change_tracking_tables WHERE object_id = @id) AND EXISTS (
                SELECT {{ key_aliases|sql }}
                FROM {{ names.changes|sql }} AS r
                WHERE r.part = @part
                    AND NOT EXISTS (SELECT 1
                        FROM [ssbroker_internal].[outgoing] WITH (NOLOCK)
                        WHERE number = @first + r.position)
                EXCEPT
                SELECT {{ tracked_keys|sql }}
                FROM CHANGETABLE(CHANGES {{ table|sql }}, @since) AS c)
                EXEC [ssbroker_internal].[note_hidden_rows] @name;
        END;
        DELETE FROM {{ names.changes|sql }} WHERE part = @part;
        SET @rows = @@ROWCOUNT;
    END
    ELSE
{% endif %}
    IF @is_backfill = 1 AND @step IS NOT NULL
    BEGIN
        -- One more key than the step shows whether this step is the last.
        DECLARE @ahead TABLE ({{ key_declarations|sql }});
        DECLARE @keys TABLE ({{ key_declarations|sql }});
        IF NOT EXISTS (SELECT 1 FROM {{ names.position|sql }})
            INSERT INTO @ahead
            SELECT TOP (@step + 1) {{ table_keys|sql }}
            FROM {{ table|sql }} AS t{{ where_filter("WHERE") }}
            ORDER BY {{ key_order|sql }};
        ELSE
            INSERT INTO @ahead
            SELECT n.*
            FROM {{ names.position|sql }} AS p
            CROSS APPLY (
                SELECT TOP (@step + 1) {{ table_keys|sql }}
                FROM {{ table|sql }} AS t
                WHERE {{ is_after_position|sql }}{{ where_filter("AND") }}
                ORDER BY {{ key_order|sql }}) AS n;
        -- If the remaining rows were deleted meanwhile, one row is sent again to mark the end.
        IF @done > 0 AND NOT EXISTS (SELECT 1 FROM @ahead)
            INSERT INTO @ahead
            SELECT TOP (1) {{ table_keys|sql }}
            FROM {{ table|sql }} AS t{{ where_filter("WHERE") }}
            ORDER BY {{ key_order|sql }};
        DECLARE @found int = (SELECT COUNT(*) FROM @ahead);
        DECLARE @is_last bit = CASE WHEN @found > @step THEN 0 ELSE 1 END;
        INSERT INTO @keys
        SELECT TOP (@step) *
        FROM @ahead AS p
        ORDER BY {{ position_order|sql }};
        -- The rows are locked before they get their numbers, so each change is either in the row or has a later
        -- number. Never waiting rules out deadlocks. A seek takes row locks by itself, and ROWLOCK would be an error on
        -- a columnstore index.
        SET LOCK_TIMEOUT 0;
        SELECT @rows = COUNT(*)
        FROM @keys AS p
        CROSS APPLY (
            SELECT 1 AS is_there
            FROM {{ table|sql }} AS t WITH (REPEATABLEREAD, FORCESEEK)
            WHERE {{ is_at_position|sql }}) AS r;
        IF @rows < (SELECT COUNT(*) FROM @keys)
        BEGIN
            -- A row was deleted, and could return before the next statement. The next call reads the keys again.
            SET @rows = 1;
            RETURN;
        END;
{{ nested(take_numbers("@step + 2"), 2) }}
{{ nested(log(read_rows(), "", "CASE WHEN e.number > @first + @step THEN N',\"snapshot\":\"last\"' END, "), 2) }}
        SET @rows = @@ROWCOUNT;
        IF @is_last = 1 AND @rows = 0 AND @found > 0 RETURN;
{% if not is_tracking %}
        -- The row that marks the end must not overtake those on other conversations.
        SET @first += @step;
        IF @is_last = 1 AND @rows > 0 AND @done + @rows > 1 EXEC [ssbroker_internal].[append_fence] @name, @first;
{% endif %}
        DELETE FROM {{ names.position|sql }};
        INSERT INTO {{ names.position|sql }}
        SELECT TOP (1) *
        FROM @keys
        WHERE @is_last = 0
        ORDER BY {{ reverse_order|sql }};
        UPDATE [ssbroker_internal].[watches]
        SET backfilled_rows += @rows,
            backfill_step = CASE WHEN @is_last = 1 THEN NULL WHEN @step > 500 THEN 1000 ELSE 2 * @step END
        WHERE name = @name;
    END;
    IF @rows > 0 AND EXISTS (SELECT 1
        FROM (VALUES {{ all_columns.names|sql }}) AS c (name)
        WHERE COL_LENGTH({{ table|text }}, name) IS NULL)
{{ nested(note(1, "N'its events have shown a dropped or renamed column as null'"), 2) }}
END;
{%- endmacro %}
