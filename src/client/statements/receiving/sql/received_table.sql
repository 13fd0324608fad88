-- Fragment: declares the table variable for messages that do not go straight to the client.
DECLARE @received TABLE (
    conversation_group_id uniqueidentifier,
    conversation_handle uniqueidentifier,
    message_sequence_number bigint,
    service_name nvarchar(512),
    service_contract_name nvarchar(256),
    message_type_name nvarchar(256),
    validation nchar(2),
    message_enqueue_time datetime,
    priority int,
    message_body varbinary(max),
    queuing_order bigint
);
