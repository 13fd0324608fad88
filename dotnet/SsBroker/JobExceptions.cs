namespace SsBroker;

/// <summary>A handler throws this to make its job a dead letter at once, because no retry can succeed.</summary>
/// <param name="reason">The reason, which is stored with the dead letter.</param>
public sealed class RejectJobException(string reason) : Exception(reason);

/// <summary>A handler throws this to have its job run again later, for example during an outage.</summary>
public sealed class PostponeJobException : Exception
{
    /// <summary>Postpones the job.</summary>
    /// <param name="delay">The time until the next attempt, from zero to 366 days.</param>
    public PostponeJobException(TimeSpan delay)
        : base($"the handler postponed the job by {delay}")
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(366));
        Delay = delay;
    }

    /// <summary>The time until the next attempt.</summary>
    public TimeSpan Delay { get; }
}
