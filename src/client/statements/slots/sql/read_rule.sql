-- Fragment: sets @rule to whether the target @to is shared or separate, and why, as in 'separate by procedure'. It stays
-- NULL without the pump, or if this login may not use it.
DECLARE @rule varchar(30);
IF OBJECT_ID(N'ssbroker_internal.read_target') IS NOT NULL
    AND HAS_PERMS_BY_NAME(N'ssbroker_internal.read_target', N'OBJECT', N'EXECUTE') = 1
    EXEC [ssbroker_internal].[read_target] @to, @rule OUTPUT;
