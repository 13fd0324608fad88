-- The objects of the sample activated_worker. For your own queue, `ssbroker init` writes those of the activator.
IF NOT EXISTS (SELECT 1 FROM sys.services WHERE name = N'//billing/invoices')
BEGIN
    CREATE TABLE [dbo].[Invoices] (number int NOT NULL);
    CREATE QUEUE [dbo].[SalesQueue] WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//billing/sales] ON QUEUE [dbo].[SalesQueue];
    CREATE QUEUE [dbo].[InvoiceQueue] WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//billing/invoices] ON QUEUE [dbo].[InvoiceQueue] ([DEFAULT]);

    -- The server notifies this service when invoices wait for a reader.
    CREATE QUEUE [dbo].[BillingNotifications];
    CREATE SERVICE [//billing/notifications] ON QUEUE [dbo].[BillingNotifications]
        ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
    CREATE EVENT NOTIFICATION [InvoicesWait] ON QUEUE [dbo].[InvoiceQueue]
        FOR QUEUE_ACTIVATION TO SERVICE N'//billing/notifications', N'current database';
END;
