-- The groups of waiting_units.sql, and whether each has to wait for a requeued letter.
--
-- $(lock_prefix): how the name of the lock begins that a letter in flight holds for its group.
DECLARE @listed TABLE (position int IDENTITY, id uniqueidentifier, first_sequence bigint, has_letters bit);
INSERT INTO @listed (id, first_sequence)
$(waiting_units)

-- A letter has either its row or its lock. It can be taken or returned in between, so the rows are read twice.
-- mark_groups.sql
$(mark_groups)
UPDATE @listed
SET has_letters = 1
WHERE APPLOCK_TEST(N'public', N'$(lock_prefix)' + CONVERT(nvarchar(36), id), N'Exclusive', N'Session') = 0;
$(mark_groups)

SELECT id, first_sequence, has_letters
FROM @listed
ORDER BY position;
