-- 1 if a row ends a conversation whose other rows have to go first, and otherwise 0.
CASE
    WHEN $(row).message_type_name NOT IN ($(last_types)) THEN 0
    WHEN EXISTS (
        SELECT 1
        FROM [ssbroker].[work_items] AS other WITH (NOLOCK, FORCESEEK)
        WHERE other.conversation_handle = $(row).conversation_handle
            AND (other.id < $(row).id OR other.message_type_name NOT IN ($(last_types)))
    ) THEN 1
    ELSE 0
END
