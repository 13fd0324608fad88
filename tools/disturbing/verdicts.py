"""What a seed can end in. It may have several of these."""

RECOVERED = "recovered by itself"
OPERATOR = "needed an operator and said so"

STUCK = "silently stuck"
HELPLESS = "should have recovered by itself"
FALSE = "false warning"
LOST = "lost"
OVERSTEPPED = "overstepped"
BROKEN = "tool error"
FAULTS = (STUCK, HELPLESS, FALSE, LOST, OVERSTEPPED, BROKEN)
