-- Fragment: declares what check_shared.sql uses, once in a request.

-- declare_initiator.sql
$(declare_initiator)
DECLARE
    @is_shared bit,
    @is_known bit,
    @is_found int,
    @conversation uniqueidentifier,
    @own_state char(2),
    @far_broker nvarchar(128),
    @far_procedure nvarchar(300),
    @asks_procedure int = CASE WHEN ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
        THEN HAS_PERMS_BY_NAME(N'ssbroker.is_shared_dialog', N'OBJECT', N'EXECUTE') END;
