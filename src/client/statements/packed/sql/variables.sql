-- Fragment: declares the variables of read_run.sql and send_next.sql, which read messages from binary parameters.
--
-- @count: the number of messages.
-- @bodies: their bodies, one after another.
-- @spans: for each message 4 bytes with the start of its body, counted from 1, and 4 bytes with its length.
-- @runs: the runs of messages that have the same conversation and type. A run consists of:
--     16 bytes  the conversation handle
--      4 bytes  the position after its last message
--      4 bytes  the length of the type's name, or 0 for the type of the previous run
--      n bytes  that name, in UTF-16
DECLARE
    @position int = 0,  -- the next message, counted from 0
    @run_end int = 0,   -- the position after the last message of the run
    @at int = 1,        -- the next byte of @runs
    @length int,
    @handle uniqueidentifier,
    @type nvarchar(128);
