-- Creates a login for the activator with the permissions that a feed-mode handler needs. Choose another password.
--
-- Run it in the database Orders, after objects.sql, ../../sql/05-dead-letters.sql and ../../sql/07-sending.sql, and before the
-- first message is sent. You need the permission to create logins.
CREATE LOGIN [ea] WITH PASSWORD = N'Only-what-1t-needs';
CREATE USER [ea] FOR LOGIN [ea];
GO
-- To receive notifications.
GRANT RECEIVE ON [dbo].[NotificationQueue] TO [ea];
GRANT VIEW DEFINITION ON SERVICE::[//orders/Notifications] TO [ea];
GO
-- To receive and reply for a feed-mode handler, and to keep attempts, retries and dead letters. The procedures show whether
-- replies are pending; without them a failed conversation stays open.
GRANT RECEIVE ON [dbo].[OrderQueue] TO [ea];
GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE ON SCHEMA::[ssbroker] TO [ea];
GO
-- To end conversations. Only their owner and members of db_owner may, and a conversation belongs to the user that owned the
-- service when its first message arrived. Changing the owner drops all permissions on the service: if its senders are not dbo,
-- grant them SEND again, or use `ssbroker setup print grants`, which does.
ALTER AUTHORIZATION ON SERVICE::[//orders/Orders] TO [ea];
GO
-- To notice lost notifications, dropped event notifications and a disabled queue. Without these the activator works, and warns
-- of what it cannot see. VIEW DEFINITION is for the database: Microsoft does not document whether the permission on the queue
-- alone shows event notifications.
GRANT SELECT ON [dbo].[OrderQueue] TO [ea];
GRANT VIEW DEFINITION TO [ea];
GO
USE [master];
GRANT VIEW SERVER STATE TO [ea];
GO
USE [Orders];
GO
