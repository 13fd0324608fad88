-- The tables of the shop. Shipments has no unique key, so only TryRecordAsync keeps an order from being shipped twice.
CREATE TABLE dbo.Stock (item nvarchar(100) NOT NULL PRIMARY KEY, quantity int NOT NULL);
CREATE TABLE dbo.Orders (id uniqueidentifier NOT NULL PRIMARY KEY, address nvarchar(200) NOT NULL, item nvarchar(100) NOT NULL);
CREATE TABLE dbo.Shipments (order_id uniqueidentifier NOT NULL);
INSERT INTO dbo.Stock (item, quantity) VALUES (N'teapot', 10000), (N'samovar', 0);
