namespace SsBroker;

/// <summary>When a named job is sent.</summary>
public sealed class Schedule
{
    private readonly Func<Command, Command> addTime;
    private readonly bool isRecurring;

    private Schedule(Func<Command, Command> addTime, bool isRecurring = false) => (this.addTime, this.isRecurring) = (addTime, isRecurring);

    /// <summary>Sends the job once, after a delay.</summary>
    /// <param name="delay">The delay by the server's clock, which is rounded up to whole seconds.</param>
    /// <param name="keepDue">If a job of this name is waiting, keeps its time and replaces only the job.</param>
    public static Schedule After(TimeSpan delay, bool keepDue = false)
    {
        var seconds = Command.Seconds(delay);
        return new(command => command.With("@after_seconds", seconds).With("@keep_due", keepDue));
    }

    /// <summary>Sends the job once, at a time.</summary>
    /// <param name="time">The time by the server's clock.</param>
    /// <param name="keepDue">If a job of this name is waiting, keeps its time and replaces only the job.</param>
    public static Schedule At(DateTimeOffset time, bool keepDue = false) => new(command => command.With("@at", time).With("@keep_due", keepDue));

    /// <inheritdoc cref="At(DateTimeOffset, bool)"/>
    /// <exception cref="ArgumentException">The time is neither UTC nor local, like every <c>DateTime</c> that a driver reads from a column.</exception>
    public static Schedule At(DateTime time, bool keepDue = false)
    {
        if (time.Kind == DateTimeKind.Unspecified)
        {
            throw new ArgumentException(
                "The DateTime has no kind, so it could be UTC or local time. If it is UTC, call "
                + "Schedule.At(DateTime.SpecifyKind(time, DateTimeKind.Utc)). Otherwise pass a DateTimeOffset.", nameof(time));
        }
        return At(new DateTimeOffset(time), keepDue);
    }

    /// <summary>Sends the job repeatedly. It has no envelope, because every run needs an id of its own.</summary>
    /// <param name="expression">Five fields, such as <c>0 2 * * *</c>.</param>
    /// <param name="timeZone">An IANA name such as <c>Europe/Berlin</c>, or a name in <c>sys.time_zone_info</c>.</param>
    public static Schedule Cron(string expression, string timeZone = "UTC")
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(expression);
        ArgumentException.ThrowIfNullOrWhiteSpace(timeZone);
        var zone = TimeZoneInfo.TryConvertIanaIdToWindowsId(timeZone, out var converted) ? converted : timeZone;
        return new(command => command.With("@cron", expression).With("@time_zone", zone), isRecurring: true);
    }

    internal Command Save(Destination destination, string name, object job)
    {
        if (isRecurring && destination is { Key: not null })
        {
            throw new ArgumentException("A recurring schedule cannot have a key. Use a Destination without Key.", nameof(destination));
        }
        return addTime(new Command("ssbroker.schedule").WithJob(destination, job, mayUseEnvelope: !isRecurring).With("@name", name));
    }
}
