-- Table of jobs and of the long worker: messages that have left their queue and are handled under a lease.
--
-- Run it after 05-dead-letters.sql. A consumer needs SELECT, INSERT, UPDATE and DELETE on it. The columns from
-- conversation_group_id to message_body are those of RECEIVE. A row is free once it is due and has no lease, or
-- leased_until has passed. A long worker leases only the first row of a conversation group, which keeps their order.
--
-- Other statements queue up behind a change that waits for a table, so the script waits five seconds at most for a
-- lock. After error 1222, run it again.
SET LOCK_TIMEOUT 5000;
IF SCHEMA_ID(N'ssbroker') IS NULL AND IS_MEMBER(N'db_owner') = 1 EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker]');
GO
IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NULL
    CREATE TABLE [ssbroker].[work_items] (
        id bigint IDENTITY(1, 1) NOT NULL CONSTRAINT [pk_work_items] PRIMARY KEY NONCLUSTERED,
        queue_name nvarchar(300) NOT NULL,
        stored datetime2(3) NOT NULL,
        due datetime2(3) NOT NULL,
        attempts int NOT NULL,
        last_reason nvarchar(2000) NULL,
        lease uniqueidentifier NULL,
        leased_until datetime2(3) NULL,
        conversation_group_id uniqueidentifier NOT NULL,
        conversation_handle uniqueidentifier NOT NULL,
        message_sequence_number bigint NOT NULL,
        service_name nvarchar(512) NOT NULL,
        service_contract_name nvarchar(256) NOT NULL,
        message_type_name nvarchar(256) NOT NULL,
        validation nchar(2) NOT NULL,
        message_enqueue_time datetime2(3) NULL,
        priority int NOT NULL,
        message_body varbinary(max) NULL,
        CONSTRAINT [ck_work_items_lease]
            CHECK (lease IS NULL AND leased_until IS NULL OR lease IS NOT NULL AND leased_until IS NOT NULL),
        INDEX [ix_work_items_queue] CLUSTERED (queue_name, id),
        INDEX [ix_work_items_group] (conversation_group_id, id)
    );
GO
IF NOT EXISTS (
    SELECT 1
    FROM sys.indexes
    WHERE name = N'ix_work_items_conversation' AND object_id = OBJECT_ID(N'ssbroker.work_items'))
    CREATE INDEX [ix_work_items_conversation] ON [ssbroker].[work_items] (conversation_handle);
GO
-- The columns of jobs. lost_leases counts the leases that have run out, and is NULL in the rows of a long worker.
-- A lock on the whole table would stop every heartbeat.
IF COL_LENGTH(N'ssbroker.work_items', N'lost_leases') IS NULL
BEGIN TRY
    ALTER TABLE [ssbroker].[work_items] SET (LOCK_ESCALATION = DISABLE);
    ALTER TABLE [ssbroker].[work_items] ADD first_failed datetime2(3) NULL, lost_leases int NULL;
END TRY
BEGIN CATCH
    -- A lock timeout ends only its statement, and the second change must not be made without the first.
    THROW;
END CATCH;
GO
-- The changes of version 4. postponements counts how often the job's own handler has postponed it, and NULL means 0.
-- started is when the job was leased. host and process_id are those of its last lease, and first_reason is its first
-- error.
IF COL_LENGTH(N'ssbroker.work_items', N'postponements') IS NULL
    ALTER TABLE [ssbroker].[work_items] ADD postponements int NULL, started datetime2(3) NULL, host nvarchar(128) NULL,
        process_id bigint NULL, first_reason nvarchar(2000) NULL;
GO
-- The index covers the search for free jobs. Before version 4 it had no included columns.
IF NOT EXISTS (
    SELECT 1
    FROM sys.indexes
    WHERE name = N'ix_work_items_due' AND object_id = OBJECT_ID(N'ssbroker.work_items'))
    CREATE INDEX [ix_work_items_due] ON [ssbroker].[work_items] (queue_name, due)
        INCLUDE (lease, leased_until, lost_leases);
ELSE IF NOT EXISTS (
    SELECT 1
    FROM sys.indexes AS i
    JOIN sys.index_columns AS c ON c.object_id = i.object_id AND c.index_id = i.index_id
    WHERE i.name = N'ix_work_items_due'
        AND i.object_id = OBJECT_ID(N'ssbroker.work_items')
        AND c.is_included_column = 1)
    CREATE INDEX [ix_work_items_due] ON [ssbroker].[work_items] (queue_name, due)
        INCLUDE (lease, leased_until, lost_leases) WITH (DROP_EXISTING = ON);
GO
-- This record outlives the table, so that a lost table is not mistaken for one that was never installed.
IF OBJECT_ID(N'ssbroker.work_items', N'U') IS NOT NULL AND HAS_PERMS_BY_NAME(N'ssbroker', N'SCHEMA', N'ALTER') = 1
    AND NOT EXISTS (SELECT 1 FROM sys.extended_properties WHERE class = 3 AND name = N'ssbroker.work_items')
    EXEC sys.sp_addextendedproperty N'ssbroker.work_items', N'installed', N'SCHEMA', N'ssbroker';
GO
SET LOCK_TIMEOUT -1;
GO
