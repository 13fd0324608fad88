-- Precedes a request that sends on shared dialogs, so that following the rule costs no request of its own. It returns one
-- row (rule_kind). If that is not among the bits of @allowed_rules, it returns one more (refused), and the request does nothing.
SET NOCOUNT ON;
-- read_rule.sql
$(read_rule)
SELECT @rule_kind AS rule_kind;
IF @rule_kind & @allowed_rules = 0
BEGIN
    SELECT $(sharing_forbidden) AS refused;
    RETURN;
END;
