namespace SsBroker;

/// <summary>A job queue, or the two services between which jobs travel. Names are case-sensitive.</summary>
/// <param name="from">The sending service, in the database of the connection.</param>
/// <param name="to">The service whose queue gets the jobs.</param>
public sealed class Destination(string from, string to)
{
    /// <summary>The job queue that <c>ssbroker init</c> has set up under this name.</summary>
    /// <param name="queue">A name such as <c>mail</c>, which sends from <c>//mail/client</c> to <c>//mail/service</c>.</param>
    /// <exception cref="ArgumentException">The name is empty, or is that of a service or of an object with its schema.</exception>
    public Destination(string queue)
        : this(ServiceOf(queue, "client"), ServiceOf(queue, "service"))
    {
        // The procedures would read the name mail_queue as the queue of mail.
        Queue = queue.EndsWith("_queue", StringComparison.OrdinalIgnoreCase) ? null : queue;
    }

    /// <summary>The sending service.</summary>
    public string From { get; } = from ?? throw new ArgumentNullException(nameof(from));

    /// <summary>The service whose queue gets the jobs.</summary>
    public string To { get; } = to ?? throw new ArgumentNullException(nameof(to));

    /// <summary>The contract. The default is <c>DEFAULT</c>.</summary>
    public string Contract { get; init; } = "DEFAULT";

    /// <summary>The Service Broker message type. The default is <c>DEFAULT</c>.</summary>
    public string MessageType { get; init; } = "DEFAULT";

    /// <summary>
    /// Whether a job carries a message id and the current trace in an envelope, which is the default. Without it,
    /// T-SQL can read the JSON with <c>CAST(message_body AS nvarchar(max))</c>.
    /// </summary>
    public bool UseEnvelope { get; init; } = true;

    /// <summary>
    /// Messages with the same key, services and contract arrive in order. A key is case-sensitive, and has no effect on jobs,
    /// which run in any order. A recurring schedule cannot have one.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>The value for <c>@queue</c>, with which a procedure checks that the target exists.</summary>
    internal string? Queue { get; }

    private static string ServiceOf(string queue, string role)
    {
        ArgumentNullException.ThrowIfNull(queue);
        return queue.Length is >= 1 and <= 100 && queue.All(it => !char.IsAscii(it) || char.IsLetterOrDigit(it) || it is '-' or '_')
            ? $"//{queue}/{role}"
            : throw new ArgumentException($"\"{queue}\" is not the name of a job queue. Use the name that you gave to `ssbroker init`, such as mail.", nameof(queue));
    }
}
