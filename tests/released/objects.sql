CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, n int NULL);
CREATE TABLE dbo.Prices (id int NOT NULL PRIMARY KEY, n int NULL);
CREATE QUEUE dbo.Notifications;
CREATE SERVICE [//notify] ON QUEUE dbo.Notifications ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
GO
CREATE QUEUE dbo.Web; CREATE SERVICE [//Web] ON QUEUE dbo.Web;
CREATE QUEUE dbo.Invoices; CREATE SERVICE [//Invoices] ON QUEUE dbo.Invoices ([DEFAULT]);
CREATE QUEUE dbo.Hooks; CREATE SERVICE [//Hooks] ON QUEUE dbo.Hooks ([DEFAULT]);
CREATE QUEUE dbo.Retired; CREATE SERVICE [//Retired] ON QUEUE dbo.Retired ([DEFAULT]);
CREATE QUEUE dbo.Mails; CREATE SERVICE [//Mails] ON QUEUE dbo.Mails ([DEFAULT]);
GO
CREATE EVENT NOTIFICATION InvoicesActivation ON QUEUE dbo.Invoices FOR QUEUE_ACTIVATION TO SERVICE '//notify', 'current database';
GO
