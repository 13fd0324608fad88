namespace SsBroker;

/// <summary>The services between which jobs travel. Their names are case-sensitive.</summary>
/// <param name="from">The sending service, in the database of the connection.</param>
/// <param name="to">The service whose queue gets the jobs.</param>
public sealed class Destination(string from, string to)
{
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
}
