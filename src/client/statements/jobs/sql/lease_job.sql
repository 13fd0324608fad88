-- The assignments that lease a job. If its row still has a lease, that has run out, and the attempt is recorded here.
-- lost_leases is -1 if the job had lost none and its process was asked to stop.
lost_leases = ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END,
last_reason = CASE WHEN lease IS NULL OR lost_leases < 0 THEN last_reason
    ELSE N'its lease ran out, because its process ended or could not renew it' END,
lease = @lease,
leased_until = @until,
due = @until
-- The start, the host and the process.
$(set_holder)
