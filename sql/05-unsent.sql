-- The table of messages and replies that could not be delivered.
--
-- Run it in the database of the queues. A sender or a consumer then needs INSERT on the table. 07-sending.sql includes
-- this script, and adds the procedures that need db_owner.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;
IF SCHEMA_ID(N'ssbroker') IS NULL AND IS_MEMBER(N'db_owner') = 1 EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker]');
GO
-- Messages and replies whose dialog has failed or ended, and delayed messages that were rejected when they were due.
-- A row without a conversation has the sequence number 0 if its message had no key, and so has no order to keep.
IF OBJECT_ID(N'ssbroker.unsent', N'U') IS NULL
    CREATE TABLE [ssbroker].[unsent] (
        id bigint IDENTITY(1, 1) NOT NULL CONSTRAINT [pk_unsent] PRIMARY KEY,
        noted datetime2(3) NOT NULL,
        conversation_handle uniqueidentifier NULL,
        message_sequence_number bigint NULL,
        from_service_name nvarchar(256) NOT NULL,
        to_service_name nvarchar(256) NOT NULL,
        contract_name nvarchar(256) NOT NULL,
        message_type_name nvarchar(256) NOT NULL,
        error_code int NULL,
        reason nvarchar(3000) NOT NULL,
        message_body varbinary(max) NULL
    );
GO
-- The broker instance to which a message is resent. NULL allows any instance that a route leads to.
IF COL_LENGTH(N'ssbroker.unsent', N'broker_instance') IS NULL
    ALTER TABLE [ssbroker].[unsent] ADD broker_instance nvarchar(128) NULL;
GO
IF NOT EXISTS (SELECT 1 FROM sys.indexes WHERE name = N'ix_unsent_noted' AND object_id = OBJECT_ID(N'ssbroker.unsent'))
    CREATE INDEX [ix_unsent_noted] ON [ssbroker].[unsent] (noted);
GO
-- A resend looks for the other messages of its conversation.
IF NOT EXISTS (
    SELECT 1
    FROM sys.indexes
    WHERE name = N'ix_unsent_conversation' AND object_id = OBJECT_ID(N'ssbroker.unsent'))
    CREATE INDEX [ix_unsent_conversation] ON [ssbroker].[unsent] (conversation_handle);
GO
-- This record outlives the table, so that a lost table is not mistaken for one that was never installed.
IF OBJECT_ID(N'ssbroker.unsent', N'U') IS NOT NULL AND HAS_PERMS_BY_NAME(N'ssbroker', N'SCHEMA', N'ALTER') = 1
    AND NOT EXISTS (SELECT 1 FROM sys.extended_properties WHERE class = 3 AND name = N'ssbroker.unsent')
    EXEC sys.sp_addextendedproperty N'ssbroker.unsent', N'installed', N'SCHEMA', N'ssbroker';
GO
SET LOCK_TIMEOUT -1;
GO
