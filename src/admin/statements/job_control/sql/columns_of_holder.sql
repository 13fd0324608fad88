-- The further columns of schema version 4. `started` keeps its value when a lease runs out.
, postponements, first_reason AS first_error, host, process_id,
CASE WHEN leased_until > @now THEN started END AS started,
CASE WHEN leased_until > @now THEN DATEDIFF_BIG(millisecond, started, @now) END AS milliseconds
