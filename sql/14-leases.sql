-- Table of leases: which of two activators that are a pair is the active one.
--
-- Run it in the database of the notification service that [pair] in activator.toml names. The activator's user needs
-- SELECT, INSERT and UPDATE on it. The active activator counts beat up several times a second; holder is NULL once it
-- has handed over.
--
-- A row whose name begins with disabled/ is not a lease, and never has a holder. It tells the next active activator
-- that the server has disabled the queue in its column host. beat counts these events. milliseconds is 1 while the
-- queue is to be enabled, 2 if `reenable` has reached its limit, and 0 once the queue was seen enabled.
IF SCHEMA_ID(N'ssbroker') IS NULL AND IS_MEMBER(N'db_owner') = 1 EXEC (N'CREATE SCHEMA [ssbroker] AUTHORIZATION [dbo]');
IF SCHEMA_ID(N'ssbroker') IS NULL EXEC (N'CREATE SCHEMA [ssbroker]');
GO
IF OBJECT_ID(N'ssbroker.leases', N'U') IS NULL
    CREATE TABLE [ssbroker].[leases] (
        name nvarchar(256) NOT NULL,
        holder uniqueidentifier NULL,
        host nvarchar(256) NOT NULL,
        beat bigint NOT NULL,
        milliseconds int NOT NULL,
        since datetime2(3) NOT NULL,
        CONSTRAINT [pk_leases] PRIMARY KEY (name)
    );
GO
-- This record outlives the table, so that a lost table is not mistaken for one that was never installed.
IF OBJECT_ID(N'ssbroker.leases', N'U') IS NOT NULL AND HAS_PERMS_BY_NAME(N'ssbroker', N'SCHEMA', N'ALTER') = 1
    AND NOT EXISTS (SELECT 1 FROM sys.extended_properties WHERE class = 3 AND name = N'ssbroker.leases')
    EXEC sys.sp_addextendedproperty N'ssbroker.leases', N'installed', N'SCHEMA', N'ssbroker';
GO
