-- Fragment: declares what read_initiator.sql uses.

-- slots/sql/read_owner.sql
$(read_owner)
DECLARE
    @initiator uniqueidentifier,
    @initiator_group uniqueidentifier,
    @stored uniqueidentifier,
    @reads_pump int = CASE WHEN OBJECT_ID(N'ssbroker_internal.dialogs', N'U') IS NOT NULL
        THEN HAS_PERMS_BY_NAME(N'ssbroker_internal.dialogs', N'OBJECT', N'SELECT') END;
