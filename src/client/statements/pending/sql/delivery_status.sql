-- Returns one row about the conversation @handle: state, NULL without a visible endpoint; transmission_status; pending, the
-- number of its messages in the transmission queue, NULL if this login cannot know it; and sees_all, 0 if endpoints may be
-- hidden from this login.
DECLARE @pending bigint;
-- count_all_pending.sql, or guard/sql/count_pending.sql to leave out the system messages
$(count_pending)
SELECT
    (SELECT CAST(state AS nvarchar(2)) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle) AS state,
    GET_TRANSMISSION_STATUS(@handle) AS transmission_status,
    @pending AS pending,
    HAS_PERMS_BY_NAME(QUOTENAME(DB_NAME()), N'DATABASE', N'VIEW DEFINITION') AS sees_all;
