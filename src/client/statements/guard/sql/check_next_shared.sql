-- Fragment of end_each_guarded.sql: like check_shared.sql, but uses the result of check_all_shared.sql if there is one.
IF @is_none_shared = 0
BEGIN
    SELECT @may_be_shared = 0, @is_shared = NULL;
    SELECT @is_shared = is_shared FROM @checked WHERE handle = @handle;

    IF @is_shared IS NULL
    BEGIN
        -- check_shared.sql
        $(check_shared)
    END
    ELSE IF @is_shared = 1
    BEGIN
        -- spare_shared.sql
        $(spare_shared)
    END;
END;
