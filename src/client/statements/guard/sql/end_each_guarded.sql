-- Does what end_guarded.sql does for each of several conversations. Returns one row (position, outcome, may_be_shared)
-- for each conversation that stays open or may be shared.
--
-- @count, @handles: the number of conversations, and their handles with 16 bytes each.
-- The placeholders are those of end_guarded.sql.
SET NOCOUNT ON;
DECLARE @outcome nvarchar(10) = 'active', @state char(2), @sent bigint, @pending bigint, @found uniqueidentifier,
    @moved bigint = 0, @stays_active bit = 0, @may_be_shared bit = 0;
$(declare_shared)
DECLARE @position int = 0, @handle uniqueidentifier, @all_pending bigint, @are_all_ended bit = 1;
-- check_all_shared.sql, or nothing without check_next_shared.sql
$(check_all_shared)
-- note_ends.sql
$(note_ends)

-- An empty transmission queue, which is the usual case, saves a count for each conversation. It also saves reading their
-- states, unless an Error message may wait as a job or a retry.
DECLARE @checks_stored bit = CASE WHEN '$(assumed_state)' = 'CO' THEN 1 ELSE 0 END;
IF IS_MEMBER(N'db_owner') = 1
BEGIN
    IF NOT EXISTS (SELECT 1 FROM sys.transmission_queue WITH (NOLOCK))
        SET @all_pending = 0;
    IF @all_pending = 0 AND @checks_stored = 1 AND OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker].[work_items] WITH (NOLOCK))
            SET @all_pending = NULL;
    IF @all_pending = 0 AND @checks_stored = 1 AND OBJECT_ID(N'ssbroker.retries', N'U') IS NOT NULL
        IF EXISTS (SELECT 1 FROM [ssbroker].[retries] WITH (NOLOCK))
            SET @all_pending = NULL;
END
-- Other logins ask a procedure of sql/07-sending.sql. A single conversation would gain nothing from that.
ELSE IF @count > 1 AND HAS_PERMS_BY_NAME(N'ssbroker.any_pending', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker].[any_pending] @checks_stored, @all_pending OUTPUT;

WHILE @position < @count
BEGIN
    SELECT
        @handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier),
        @outcome = 'active',
        @state = '$(assumed_state)',
        @sent = NULL,
        @pending = @all_pending,
        @found = NULL;
    -- check_next_shared.sql, check_shared.sql for a single conversation, or nothing
    $(check_shared)
    $(check_waiting)
    IF @outcome = 'active'
    BEGIN
        $(check_and_end)
    END;
    IF @outcome <> 'ended' OR @may_be_shared = 1
    BEGIN
        SELECT @position AS position, @outcome AS outcome, @may_be_shared AS may_be_shared;
        IF @outcome <> 'ended'
            SET @are_all_ended = 0;
    END;
    SET @position += 1;
END;
