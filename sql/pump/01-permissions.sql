-- The pump: an activated procedure that sends the rows of a log in order, and repairs and recycles its dialogs.
-- ssbroker.send and watches write that log, because a SEND locks its dialog until the commit and would make their
-- callers wait for each other. A target is shared or separate (see rule_with_queue). That decides whether a message
-- gets a dialog of its own.
--
-- 15-pump.sql consists of the files in sql/pump, one for each job. Read and edit those; they cannot be run alone.
--
-- Run 15-pump.sql after 07-sending.sql and 08-delayed-messages.sql, as a member of db_owner. Needs SQL Server 2016 SP1
-- or later. Nobody needs a permission on the schema ssbroker_internal. The procedures execute as the user
-- ssbroker_pump, which has no login and therefore still works after a restore on another server. It is in db_owner,
-- because only that role sees sys.transmission_queue.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;

-- The script does nothing where a later version has run, so that a rollback of your program keeps the newer objects.
IF EXISTS (
    SELECT 1
    FROM sys.sql_modules
    WHERE object_id IN (OBJECT_ID(N'ssbroker_internal.relay'), OBJECT_ID(N'ssbroker_internal.pump'))
        AND SUBSTRING(definition, NULLIF(CHARINDEX(N'-- ssbroker schema version ', definition), 0), 30)
            > N'-- ssbroker schema version 014')
BEGIN
    PRINT N'Skipped sql/15-pump.sql, because the database has a later version of its objects.';
    SET NOEXEC ON;
END;

IF ISNULL(IS_MEMBER(N'db_owner'), 0) = 0
BEGIN
    RAISERROR(N'Run sql/15-pump.sql as a member of db_owner.', 16, 1);
    SET NOEXEC ON;
END;
GO
-- The pump writes to tables in these schemas, so a trigger by one of their owners would run in db_owner.
DECLARE @owners TABLE (securable nvarchar(600) NOT NULL, principal_id int NOT NULL);
INSERT INTO @owners
SELECT N'SCHEMA::' + QUOTENAME(name), principal_id
FROM sys.schemas
WHERE name IN (N'ssbroker', N'ssbroker_internal', N'ssbroker_watch');
INSERT INTO @owners
SELECT N'OBJECT::' + QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name), principal_id
FROM sys.objects
WHERE SCHEMA_NAME(schema_id) IN (N'ssbroker', N'ssbroker_internal', N'ssbroker_watch') AND principal_id IS NOT NULL;

DECLARE @problem nvarchar(2048) = (
    SELECT TOP (1) CONCAT(USER_NAME(principal_id), N' is not in db_owner but owns ', securable COLLATE CATALOG_DEFAULT,
        N', and could run code as ssbroker_pump. '
            + N'Check the objects there for foreign code, and run: ALTER AUTHORIZATION ON ',
        securable COLLATE CATALOG_DEFAULT, N' TO [dbo]; That drops the permissions on it, so grant them again.')
    FROM @owners
    WHERE USER_NAME(principal_id) NOT IN (N'dbo', N'db_owner')
        AND principal_id NOT IN (
            SELECT member_principal_id
            FROM sys.database_role_members
            WHERE USER_NAME(role_principal_id) = N'db_owner'));

-- A former owner may have left a trigger behind.
IF @problem IS NULL
    AND OBJECT_ID(N'ssbroker_internal.pump', N'P') IS NULL
    AND OBJECT_ID(N'ssbroker_internal.relay', N'P') IS NULL
    SELECT TOP (1) @problem = CONCAT(
        N'The trigger ssbroker.', QUOTENAME(name), N' would run in db_owner, as ssbroker_pump. ',
        N'Drop it. If you trust its owner and its code, create it again after this script.')
    FROM sys.triggers
    WHERE parent_id IN (OBJECT_ID(N'ssbroker.unsent'), OBJECT_ID(N'ssbroker.delayed_messages'))
        AND name <> N'delayed_messages_wake_pump';

-- THROW reads a percent sign as a format specification.
SET @problem = REPLACE(@problem, N'%', N'%%');
IF @problem IS NOT NULL THROW 50000, @problem, 1;

IF EXISTS (
    SELECT 1
    FROM sys.database_principals
    WHERE name = N'ssbroker_pump' AND (type <> 'S' OR authentication_type <> 0))
    THROW 50000, N'The name ssbroker_pump belongs to a role, or to a user who can log in. Rename it first.', 1;

IF USER_ID(N'ssbroker_pump') IS NULL CREATE USER [ssbroker_pump] WITHOUT LOGIN;
IF NOT EXISTS (
    SELECT 1
    FROM sys.database_role_members
    WHERE role_principal_id = DATABASE_PRINCIPAL_ID(N'db_owner') AND member_principal_id = USER_ID(N'ssbroker_pump'))
    ALTER ROLE [db_owner] ADD MEMBER [ssbroker_pump];
IF SCHEMA_ID(N'ssbroker_internal') IS NULL EXEC (N'CREATE SCHEMA [ssbroker_internal] AUTHORIZATION [dbo]');
GO
