-- Messages that are to be sent later: a row each, sent and deleted in one transaction by a pump of the client library.
--
-- Run it in the database of the sending service. Needs CREATE SCHEMA and CREATE TABLE once; a sender then needs INSERT,
-- a pump SELECT, UPDATE and DELETE on the table.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;
IF SCHEMA_ID(N'ssbroker') IS NULL AND IS_MEMBER(N'db_owner') = 1 EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker]');
GO
IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NULL
    CREATE TABLE [ssbroker].[delayed_messages] (
        id bigint IDENTITY(1, 1) NOT NULL CONSTRAINT [pk_delayed_messages] PRIMARY KEY,
        due datetime2(3) NOT NULL,
        from_service_name nvarchar(256) NOT NULL,
        to_service_name nvarchar(256) NOT NULL,
        contract_name nvarchar(256) NULL,
        broker_instance nvarchar(128) NULL,
        order_key nvarchar(400) NULL,
        message_type_name nvarchar(256) NOT NULL,
        message_body varbinary(max) NULL,
        CONSTRAINT [uq_delayed_messages_due] UNIQUE (due, id)
    );
GO
-- The change of version 7: 1 if the message may travel only on an encrypted dialog. It is NULL in the rows of older
-- programs.
IF COL_LENGTH(N'ssbroker.delayed_messages', N'requires_encryption') IS NULL
    ALTER TABLE [ssbroker].[delayed_messages] ADD requires_encryption bit NULL;
GO
-- The change of version 14. slot is the group id of the library's slot, without its owner, if the message keeps its
-- order with that slot's other messages.
IF COL_LENGTH(N'ssbroker.delayed_messages', N'slot') IS NULL
    ALTER TABLE [ssbroker].[delayed_messages] ADD slot uniqueidentifier NULL;
GO
IF INDEXPROPERTY(OBJECT_ID(N'ssbroker.delayed_messages'), N'ix_delayed_messages_slot', 'IndexID') IS NULL
    CREATE INDEX [ix_delayed_messages_slot] ON [ssbroker].[delayed_messages] (slot, due, id);
GO
-- This record outlives the table, so that a lost table is not mistaken for one that was never installed.
IF OBJECT_ID(N'ssbroker.delayed_messages', N'U') IS NOT NULL AND HAS_PERMS_BY_NAME(N'ssbroker', N'SCHEMA', N'ALTER') = 1
    AND NOT EXISTS (SELECT 1 FROM sys.extended_properties WHERE class = 3 AND name = N'ssbroker.delayed_messages')
    EXEC sys.sp_addextendedproperty N'ssbroker.delayed_messages', N'installed', N'SCHEMA', N'ssbroker';
GO
SET LOCK_TIMEOUT -1;
GO
