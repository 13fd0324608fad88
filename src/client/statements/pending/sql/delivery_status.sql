-- Returns one row about the conversation @handle: state, NULL without an endpoint; transmission_status; and pending, the
-- number of its messages in the transmission queue, NULL if this login cannot know it.
DECLARE @pending bigint;
-- count_all_pending.sql, or guard/sql/count_pending.sql to leave out the system messages
$(count_pending)
SELECT
    (SELECT state FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle) AS state,
    GET_TRANSMISSION_STATUS(@handle) AS transmission_status,
    @pending AS pending;
