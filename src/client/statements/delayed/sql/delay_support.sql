-- Returns one row that says whether the pump sends delayed messages, and whether their table can store a slot.
SELECT
    -- A login may see only the procedure or only the trigger, and DENY VIEW DEFINITION hides both.
    CASE
        WHEN OBJECT_ID(N'ssbroker.send', N'P') IS NULL
            AND OBJECT_ID(N'ssbroker.delayed_messages_wake_pump', N'TR') IS NULL
            AND ISNULL(HAS_PERMS_BY_NAME(N'ssbroker.send', N'OBJECT', N'EXECUTE'), 0) = 0
        THEN 0 ELSE 1
    END AS has_pump,
    IIF(COL_LENGTH(N'ssbroker.delayed_messages', N'slot') IS NULL, 0, 1) AS has_slot_column;
