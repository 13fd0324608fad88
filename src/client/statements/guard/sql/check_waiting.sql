-- Fragment: sets @outcome to 'unread' if the conversation has a message in the library's table $(table).
IF @outcome = 'active'
    AND EXISTS (SELECT 1 FROM [ssbroker].[$(table)] WITH (NOLOCK) WHERE conversation_handle = @handle)
    SET @outcome = 'unread';
