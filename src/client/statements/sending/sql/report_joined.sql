-- Fragment: ends a sending request inside a transaction that was already open, and reports whether that is doomed.
IF XACT_STATE() = 1
    SELECT 0 AS rolled_back, @handle AS conversation_handle;
ELSE
    SELECT 1 AS rolled_back, @handle AS conversation_handle;
