using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace SsBroker;

/// <summary>Why a job is not done. Without a decision, the activator retries it with its usual backoff.</summary>
internal sealed record Failure(int Status, string Reason, string? Decision = null, Exception? Error = null)
{
    public static readonly Failure Cancelled =
        new(StatusCodes.Status500InternalServerError, "the request was cancelled before the job was done; check http.timeout and other request timeouts")
        {
            IsCancellation = true,
        };

    public static readonly Failure ShuttingDown = Postponed("the application is shutting down", TimeSpan.FromSeconds(5));

    public LogLevel Level { get; init; } = Error is null ? LogLevel.Warning : LogLevel.Error;

    /// <summary>The frames that follow the reason in the response. Only a signed request can cause a failure that has them.</summary>
    public string? StackTrace { get; init; }

    /// <summary>Whether the failure belongs to one request, and says nothing about the job.</summary>
    public bool IsCancellation { get; private init; }

    public static Failure Postponed(string reason, TimeSpan delay) =>
        new(StatusCodes.Status503ServiceUnavailable, reason, $"retry={(long)Math.Ceiling(delay.TotalMilliseconds)}ms") { Level = LogLevel.Information };
}
