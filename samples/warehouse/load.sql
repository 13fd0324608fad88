-- The warehouse of the sample, and two activated procedures that apply the events of the watches `orders` and `order_lines`.
--
-- Each RECEIVE returns events of one conversation, in order, so only the last event of each row matters. Applying them and
-- removing them from the queue is one transaction. The pump ends the conversations, so the procedures ignore system messages.
CREATE SCHEMA warehouse;
GO
CREATE TABLE warehouse.customers_of_orders (order_id int NOT NULL PRIMARY KEY, customer nvarchar(50) NOT NULL);
CREATE TABLE warehouse.amounts (order_id int NOT NULL, line int NOT NULL, amount decimal(19, 2) NOT NULL, PRIMARY KEY (order_id, line));
GO
-- Two watches have no common order, so a line can arrive before its order. That is why there is a view and no foreign key.
CREATE VIEW warehouse.sales AS
SELECT o.customer, SUM(a.amount) AS amount
FROM warehouse.customers_of_orders AS o JOIN warehouse.amounts AS a ON a.order_id = o.order_id GROUP BY o.customer;
GO
CREATE PROCEDURE warehouse.load_orders AS
BEGIN
    SET NOCOUNT ON;
    SET XACT_ABORT ON;
    DECLARE @received TABLE (position bigint, type nvarchar(256), event nvarchar(max));
    DECLARE @events TABLE (position bigint, order_id int, customer nvarchar(50), op char(1));
    BEGIN TRANSACTION;
    RECEIVE TOP (1000) message_sequence_number, message_type_name, CAST(message_body AS nvarchar(max))
    FROM ssbroker_watch.orders INTO @received;
    INSERT INTO @events SELECT position, ISNULL(JSON_VALUE(event, '$.after.id'), JSON_VALUE(event, '$.before.id')),
        JSON_VALUE(event, '$.after.customer'), JSON_VALUE(event, '$.op') FROM @received WHERE type = N'DEFAULT';
    -- A reload starts with this event, and RECEIVE returns it alone.
    IF EXISTS (SELECT 1 FROM @events WHERE op = 't') DELETE FROM warehouse.customers_of_orders;
    DELETE o FROM warehouse.customers_of_orders AS o JOIN @events AS e ON e.order_id = o.order_id;
    INSERT INTO warehouse.customers_of_orders SELECT order_id, customer FROM @events
    WHERE op IN ('c', 'u', 'r') AND position IN (SELECT MAX(position) FROM @events GROUP BY order_id);
    COMMIT;
END;
GO
CREATE PROCEDURE warehouse.load_lines AS
BEGIN
    SET NOCOUNT ON;
    SET XACT_ABORT ON;
    DECLARE @received TABLE (position bigint, type nvarchar(256), event nvarchar(max));
    DECLARE @events TABLE (position bigint, order_id int, line int, amount decimal(19, 2), op char(1));
    BEGIN TRANSACTION;
    RECEIVE TOP (1000) message_sequence_number, message_type_name, CAST(message_body AS nvarchar(max))
    FROM ssbroker_watch.order_lines INTO @received;
    INSERT INTO @events SELECT r.position, l.order_id, l.line, l.quantity * l.price, JSON_VALUE(r.event, '$.op')
    FROM @received AS r CROSS APPLY OPENJSON(CASE WHEN r.type = N'DEFAULT'
        THEN ISNULL(JSON_QUERY(r.event, '$.after'), JSON_QUERY(r.event, '$.before')) END)
        WITH (order_id int, line int, quantity int, price decimal(9, 2)) AS l;
    IF EXISTS (SELECT 1 FROM @received WHERE CASE WHEN type = N'DEFAULT' THEN JSON_VALUE(event, '$.op') END = 't')
        DELETE FROM warehouse.amounts;
    DELETE a FROM warehouse.amounts AS a JOIN @events AS e ON e.order_id = a.order_id AND e.line = a.line;
    INSERT INTO warehouse.amounts SELECT order_id, line, amount FROM @events
    WHERE op IN ('c', 'u', 'r') AND position IN (SELECT MAX(position) FROM @events GROUP BY order_id, line);
    COMMIT;
END;
GO
-- These procedures never end a conversation, so many events can travel on each.
EXEC ssbroker.set_target N'//ssbroker/watch/orders', N'shared';
EXEC ssbroker.set_target N'//ssbroker/watch/order_lines', N'shared';
-- The server starts a procedure again for as long as its queue has messages.
ALTER QUEUE ssbroker_watch.orders WITH ACTIVATION (STATUS = ON, PROCEDURE_NAME = warehouse.load_orders,
    MAX_QUEUE_READERS = 1, EXECUTE AS OWNER);
ALTER QUEUE ssbroker_watch.order_lines WITH ACTIVATION (STATUS = ON, PROCEDURE_NAME = warehouse.load_lines,
    MAX_QUEUE_READERS = 1, EXECUTE AS OWNER);
GO
