//! The calls of `ssbroker.schedule` and `ssbroker.unschedule` (`sql/17-schedules.sql`). Their parameters are numbered,
//! because they run on a caller's executor.

/// `@P8` is a moment. `@P9` and `@P10` are a delay in seconds and milliseconds, which starts on the server's clock.
/// `@P14` is the slot, for which the procedure has had a parameter since schema version 14.
pub(crate) const SCHEDULE: &str = "DECLARE @at datetimeoffset(7) = @P8; \
    IF @P9 IS NOT NULL SET @at = DATEADD(millisecond, @P10, DATEADD(second, @P9, SYSUTCDATETIME())); \
    IF @P14 IS NOT NULL AND EXISTS (SELECT 1 FROM sys.parameters WITH (NOLOCK) \
    WHERE object_id = OBJECT_ID(N'ssbroker.schedule') AND name = N'@slot') \
    EXEC [ssbroker].[schedule] @from = @P1, @to = @P2, @name = @P3, @body = @P4, @contract = @P5, @type = @P6, \
    @key = @P7, @at = @at, @keep_due = @P13, @time_zone = @P12, @slot = @P14; \
    ELSE EXEC [ssbroker].[schedule] @from = @P1, @to = @P2, @name = @P3, @body = @P4, @contract = @P5, @type = @P6, \
    @key = @P7, @at = @at, @cron = @P11, @time_zone = @P12, @keep_due = @P13;";

/// One row: `found`.
pub(crate) const UNSCHEDULE: &str = "DECLARE @found bit; \
    EXEC [ssbroker].[unschedule] @from = @P1, @name = @P2, @found = @found OUTPUT; SELECT @found AS found;";
