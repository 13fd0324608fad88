-- Makes the job @id due. A job that is already due keeps its position.
BEGIN
    UPDATE w SET due = @now
    FROM [ssbroker].[work_items] AS w WITH (ROWLOCK, FORCESEEK)
    WHERE id = @id AND due > @now;
    SET @outcome = 0;
END;
