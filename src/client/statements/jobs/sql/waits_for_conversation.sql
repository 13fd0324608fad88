-- 1 if a row ends a conversation whose other rows have to go first, and otherwise 0.
--
-- A scan would be slow here, but would wait for no lock. So the hint only names the index: with FORCESEEK, the server
-- rejects the whole request if it finds no plan that seeks.
CASE
    WHEN $(row).message_type_name NOT IN ($(last_types)) THEN 0
    WHEN EXISTS (
        SELECT 1
        FROM [ssbroker].[work_items] AS other WITH (NOLOCK, INDEX ([ix_work_items_conversation]))
        WHERE other.conversation_handle = $(row).conversation_handle
            AND (other.id < $(row).id OR other.message_type_name NOT IN ($(last_types)))
    ) THEN 1
    ELSE 0
END
