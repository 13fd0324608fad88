-- Fragment: fails with the error $(error) if the target @to is separate. The client then sends in another way.

-- read_rule.sql
$(read_rule)
IF @rule LIKE 'separate%'
    THROW $(error), N'The target needs a dialog for each message.', 1;
