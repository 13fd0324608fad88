-- 1 if this login changes its leased rows through ssbroker.change_lease (sql/18-roles.sql), and otherwise 0. For a member
-- of the role, any direct access to a row waits while its queue is being altered.
CASE WHEN IS_MEMBER(N'ssbroker_consumer') = 1 THEN ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.change_lease', N'OBJECT', N'EXECUTE'), 0) ELSE 0 END
