-- Returns the rows that this request has leased. It runs after the COMMIT, and nobody else changes them, so it takes no
-- locks. The client sorts them, because a sort would copy their bodies.
IF @left < @wanted
BEGIN
    -- The response has at most @max_bytes of bodies, or else one body. The client releases the rows that get none.
    DECLARE @last bigint;
    SELECT @last = MAX(id)
    FROM (
        SELECT id, bytes, SUM(bytes) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS total
        FROM (SELECT w.id, ISNULL(DATALENGTH(w.message_body), 0) AS bytes FROM $(leased_rows)) AS sizes
    ) AS totals
    WHERE total <= @max_bytes OR total = bytes;

    SELECT w.id, w.attempts, w.last_reason, DATEDIFF_BIG(millisecond, w.stored, @now) AS stored_for,
        -- lost_leases, postponements, failing_for and waits, which are constants for a long worker
        $(job_columns),
        w.conversation_group_id, w.conversation_handle, w.message_sequence_number, w.service_name,
        w.service_contract_name, w.message_type_name, w.validation, w.message_enqueue_time, w.priority,
        CAST(ISNULL(DATALENGTH(w.message_body), 0) AS bigint) AS bytes,
        CASE WHEN w.id <= @last THEN w.message_body END AS message_body
    FROM $(leased_rows);
END;
