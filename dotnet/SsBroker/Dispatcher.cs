using System.Diagnostics;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace SsBroker;

/// <summary>Checks a request of the activator, runs its handler, and responds with the outcome.</summary>
internal sealed partial class Dispatcher(IReadOnlyDictionary<string, Handler> handlers, JobOptions options, IServiceProvider services)
{
    private const string Dead = "dead";
    private const string UnknownKind = "unknown";
    private const int MaxReasonLength = 2000;
    // A longer outer exception would leave no room for its cause.
    private const int MaxWrapperLength = 500;

    private static readonly Func<ILogger, Guid, int, string, IDisposable?> BeginJobScope =
        LoggerMessage.DefineScope<Guid, int, string>("Job {JobId}, attempt {Attempt}, type {JobType}");

    private readonly Signatures signatures = new(options);
    private readonly HandledJobs? handled = string.IsNullOrEmpty(options.Queue) ? null : new(options.Queue);
    private readonly RunningJobs running = new();
    private readonly CancellationToken stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
    private readonly ILogger logger = services.GetRequiredService<ILogger<JobEndpoint>>();
    private readonly int maxBodySize = options.MaxBodySize > 0
        ? options.MaxBodySize
        : throw new InvalidOperationException("SsBroker:MaxBodySize must be a positive number of bytes.");

    public async Task RespondAsync(HttpContext http)
    {
        var body = await ReadBodyAsync(http).ConfigureAwait(false);
        if (body is null)
        {
            var reason = $"the body is larger than SsBroker:MaxBodySize, which is {maxBodySize} bytes";
            await FailAsync(http, new(StatusCodes.Status413PayloadTooLarge, reason, Dead)).ConfigureAwait(false);
            return;
        }
        if (signatures.Problem(http.Request.Headers, body, DateTimeOffset.UtcNow) is { } problem)
        {
            await FailAsync(http, new(StatusCodes.Status401Unauthorized, problem)).ConfigureAwait(false);
            return;
        }

        var (json, kind, unreadable) = Parse(body);
        var loggedKind = kind is null ? UnknownKind : Printable(kind);
        var transactions = new OuterTransactions();
        var context = new JobContext(http.Request.Headers, handled, transactions);
        using var activity = ContinueTrace(http.Request.Headers);
        using var scope = BeginJobScope(logger, context.Id, context.Attempt, loggedKind);
        var webhookId = http.Request.Headers["webhook-id"].ToString();
        var failure = unreadable ?? await running
            .RunOnceAsync(webhookId, body, () => RunAsync(http, context, json, kind), transactions, http.RequestAborted).ConfigureAwait(false);

        if (failure is null)
        {
            http.Response.StatusCode = StatusCodes.Status204NoContent;
        }
        else if (transactions.ArePending)
        {
            await RollBackAndFailAsync(http, transactions, failure, loggedKind).ConfigureAwait(false);
            // This thread can still be inside the catch block of the handler's task. There, .NET 10.0.0 catches no exception
            // from a finally block, so the middleware would end the process when it disposes its scope.
            await Task.Yield();
        }
        else
        {
            await FailAsync(http, failure, loggedKind).ConfigureAwait(false);
        }
    }

    /// <summary>The rollback comes first, because some middleware commits as soon as the response starts.</summary>
    private async Task RollBackAndFailAsync(HttpContext http, OuterTransactions transactions, Failure failure, string kind)
    {
        await transactions.RollBackAsync().ConfigureAwait(false);

        // The middleware's commit now throws, and the server then closes the connection. So the response must be complete
        // before that, and the activator must not use the connection for another job.
        if (HttpProtocol.IsHttp11(http.Request.Protocol))
        {
            http.Response.Headers.Connection = "close";
        }
        await FailAsync(http, failure, kind).ConfigureAwait(false);
        await http.Response.CompleteAsync().ConfigureAwait(false);
    }

    private Task FailAsync(HttpContext http, Failure failure, string kind = UnknownKind)
    {
        var reason = Shorten(failure.Reason);
        LogFailure(logger, failure.Level, failure.Error, failure.Status, kind, reason);
        http.Response.StatusCode = failure.Status;
        http.Response.Headers["ssbroker-decision"] = failure.Decision;
        http.Response.ContentType = "text/plain; charset=utf-8";
        return http.Response.WriteAsync(failure.StackTrace is { } frames ? $"{reason}\nStack trace:\n{Shorten(frames)}" : reason);
    }

    private static string Shorten(string text, int length = MaxReasonLength) => text[..Math.Min(text.Length, length)];

    /// <summary>Escapes the control characters, so that a sender cannot forge a line of the log.</summary>
    private static string Printable(string kind) => Shorten(JsonEncodedText.Encode(kind).Value, MaxWrapperLength);

    /// <summary>Returns the body, or null if it is above the limit.</summary>
    private async Task<byte[]?> ReadBodyAsync(HttpContext http)
    {
        // At its own limit the server would close the connection, and the activator could miss the response.
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } serverLimit)
        {
            serverLimit.MaxRequestBodySize = null;
        }
        using var body = new MemoryStream();
        var buffer = new byte[8192];
        while (await http.Request.Body.ReadAsync(buffer, http.RequestAborted).ConfigureAwait(false) is > 0 and var count)
        {
            if (body.Length + count > maxBodySize)
            {
                return null;
            }
            body.Write(buffer, 0, count);
        }
        return body.ToArray();
    }

    private static (JsonElement Json, string? Kind, Failure? Unreadable) Parse(byte[] body)
    {
        try
        {
            // The parser does not check the bytes inside strings.
            var json = Utf8.IsValid(body) ? JsonSerializer.Deserialize<JsonElement>(body) : throw new JsonException("It is not UTF-8.");
            return (json, JobJson.KindOf(json), null);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // The second exception means that the kind has half of a surrogate pair.
            return (default, null, new(StatusCodes.Status400BadRequest, $"the body is not valid JSON: {error.Message}", Dead));
        }
    }

    private async Task<Failure?> RunAsync(HttpContext http, JobContext context, JsonElement json, string? kind)
    {
        if (stopping.IsCancellationRequested)
        {
            return Failure.ShuttingDown;
        }
        try
        {
            if (kind is null || !handlers.TryGetValue(kind, out var handler))
            {
                // A newer replica may know it.
                var what = kind is null ? "a job without the JSON property \"type\"" : $"the type \"{Printable(kind)}\"";
                return new(StatusCodes.Status501NotImplemented, $"no handler is mapped for {what}");
            }
            return await CallAsync(handler, JobJson.Read(json, handler.JobType), http, context).ConfigureAwait(false);
        }
        catch (RejectJobException rejected)
        {
            return new(StatusCodes.Status422UnprocessableEntity, rejected.Message, Dead);
        }
        catch (PostponeJobException postponed)
        {
            return Failure.Postponed(postponed.Message, postponed.Delay);
        }
        catch (Exception error)
        {
            // An exception such as DbUpdateException only points to its inner exception.
            var cause = StackTraces.InnermostCause(error);
            var reason = cause == error ? Describe(error) : $"{Shorten(Describe(error), MaxWrapperLength)} ---> {Describe(cause)}";
            return new(StatusCodes.Status500InternalServerError, reason, Error: error) { StackTrace = StackTraces.Of(error) };
        }
    }

    /// <summary>Returns null if the handler has finished, or else why it was interrupted. Its other exceptions pass.</summary>
    private async Task<Failure?> CallAsync(Handler handler, object? job, HttpContext http, JobContext context)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, stopping);
        // A handler can see one of these tokens by another way, before the linked one follows.
        Failure? Interruption() =>
            stopping.IsCancellationRequested ? Failure.ShuttingDown
            : http.RequestAborted.IsCancellationRequested ? Failure.Cancelled
            : null;
        try
        {
            await handler.RunAsync(job, http.RequestServices, context, cancellation.Token).ConfigureAwait(false);
            // A loop that watches the token returns normally with half of its work done.
            return handler.TakesToken ? Interruption() : null;
        }
        catch (Exception error) when (error is not PostponeJobException && (handler.TakesToken || error is OperationCanceledException)
            && Interruption() is { } interruption)
        {
            // A cancellation can surface as any exception. SqlClient, for one, throws SqlException.
            return interruption with { Error = error };
        }
    }

    private static string Describe(Exception error) => $"{error.GetType().Name}: {error.Message}";

    /// <summary>ASP.NET Core continues the trace by itself, unless the application has neither a logger nor a listener.</summary>
    private static Activity? ContinueTrace(IHeaderDictionary headers) =>
        Activity.Current is null && headers.TraceParent is [{ } parent]
            ? new Activity("SsBroker.Job") { TraceStateString = headers.TraceState }.SetParentId(parent).Start()
            : null;

    [LoggerMessage(EventId = 1, Message = "A job was not done (status {Status}, type {JobType}): {Reason}")]
    private static partial void LogFailure(ILogger logger, LogLevel level, Exception? error, int status, string jobType, string reason);
}
