// An HTTP endpoint for the activator (kind = "http"), for local development. It needs no package.
//
// usage: dotnet Receiver.dll URL SECRET_FILE
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

// Without responses, every success is answered with 204, as `success = [204]` in activator.toml expects.
const bool SendsResponses = true;
const int LargestBody = 1 << 20;
const int ToleranceSeconds = 300;
var url = new Uri(args[0]);
var key = Convert.FromBase64String(File.ReadAllText(args[1]).Trim().Replace("whsec_", ""));

using var listener = new HttpListener();
listener.Prefixes.Add($"http://{url.Authority}/");
listener.Start();
Console.WriteLine($"listening on port {url.Port}");
while (true)
{
    var context = await listener.GetContextAsync();
    _ = Task.Run(() => Respond(context));
}

// Does the work. Its result is used only with `ssbroker init --reply`, as the reply.
// After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts. Reject and Postpone are described below.
// A message can arrive more than once, always with the same id.
static async Task<string?> Handle(string? id, string text)
{
    await Console.Out.WriteLineAsync($"{id} {JsonSerializer.Serialize(text)}");
    return text.ToUpperInvariant();
}

// Returns the final result of Handle, whatever its return type is. An iterator has done no work until it is run here.
static async Task<string?> Finish(object? result)
{
    string? joined = null;
    switch (result)
    {
        case null or string:
            return (string?)result;
        case Exception error:
            // An exception that Handle returns counts as thrown. This call keeps its stack trace.
            await Task.FromException(error);
            return null;
        case Task task:
            await task;
            var value = task.GetType().GetProperty("Result")?.GetValue(task);
            return value?.GetType().Name == "VoidTaskResult" ? null : await Finish(value);
        case IAsyncEnumerable<object?> parts:
            await foreach (var part in parts) joined = await Finish(part) is { } text ? joined + text : joined;
            return joined;
        case IEnumerable<object?> parts:
            foreach (var part in parts) joined = await Finish(part) is { } text ? joined + text : joined;
            return joined;
        default:
            // A ValueTask has this method.
            if (result.GetType().GetMethod("AsTask") is { } asTask) return await Finish(asTask.Invoke(result, null));
            throw new NotSupportedException($"the result of Handle must be a string or null, not {result.GetType()}");
    }
}

async Task Respond(HttpListenerContext context)
{
    var (status, text, decision) = await Answer(context.Request);
    if (decision is not null) context.Response.Headers["ssbroker-decision"] = decision;
    context.Response.StatusCode = status;
    context.Response.ContentType = "text/plain; charset=utf-8";
    context.Response.Close(Encoding.UTF8.GetBytes(text), willBlock: true);
}

// Returns the status, the body and the header ssbroker-decision.
async Task<(int, string, string?)> Answer(HttpListenerRequest request)
{
    var isSigned = false;
    try
    {
        if (request.ContentLength64 is < 0 or > LargestBody)
        {
            // The activator sees the response only if it can finish its request.
            await request.InputStream.CopyToAsync(Stream.Null);
            return (413, "the body is too large", "dead");
        }
        var body = new BinaryReader(request.InputStream).ReadBytes((int)request.ContentLength64);
        isSigned = IsSigned(request, body);
        // After 401, messages wait until both sides have the same secret.
        if (!isSigned) return (401, "the signature is not valid", null);
        if (!IsText(request, body)) return (415, "the body is not text", "dead");
        var response = await Finish(Handle(request.Headers["webhook-id"], Encoding.UTF8.GetString(body)));
        return response is null || !SendsResponses ? (204, "", null) : (200, response ?? "", null);
    }
    catch (Reject reason)
    {
        return (422, reason.Message, "dead");
    }
    catch (Postpone delay)
    {
        return (503, "", $"retry={delay.Message}");
    }
    catch (Exception error)
    {
        Console.Error.WriteLine(error);
        // Only a signed request gets a stack trace.
        if (!isSigned) return (500, "the request could not be read", null);
        return (500, Describe(error), null);
    }
}

// Returns the exception, its innermost cause and the stack trace.
static string Describe(Exception error)
{
    var cause = error;
    while (cause.InnerException is { } inner) cause = inner;
    var (summary, frames) = ($"{error.GetType().Name}: {error.Message}", error.StackTrace);
    if (cause != error)
    {
        summary = $"{Start(summary, 500)} ---> {cause.GetType().Name}: {cause.Message}";
        frames += $"\nCaused by {cause.GetType().Name}\n{cause.StackTrace}";
    }
    return Start($"{Start(summary, 1000)}\nStack trace:\n{frames}", 2000);
}

static string Start(string text, int length) => text[..Math.Min(text.Length, length)];

// The bytes of a body that the activator cannot read can be valid UTF-8 by chance, so its header counts too.
static bool IsText(HttpListenerRequest request, byte[] body) =>
    request.Headers["ssbroker-binary"] is null && Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(body)).SequenceEqual(body);

bool IsSigned(HttpListenerRequest request, byte[] body)
{
    if (!long.TryParse(request.Headers["webhook-timestamp"], out var timestamp)) return false;
    if (Math.Abs(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - timestamp) > ToleranceSeconds) return false;
    var signed = Encoding.UTF8.GetBytes($"{request.Headers["webhook-id"]}.{timestamp}.").Concat(body).ToArray();
    var expected = Encoding.UTF8.GetBytes($"v1,{Convert.ToBase64String(HMACSHA256.HashData(key, signed))}");
    var signatures = (request.Headers["webhook-signature"] ?? "").Split(' ');
    return signatures.Any(it => CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(it), expected));
}

// `throw new Reject("why")` makes the message a dead letter at once.
class Reject : Exception
{
    public Reject(string reason) : base(reason) { }
}

// `throw new Postpone(TimeSpan.FromSeconds(30))` has the message delivered again then, without counting a failure.
class Postpone : Exception
{
    public Postpone(TimeSpan delay) : base($"{Math.Max(0, (long)delay.TotalMilliseconds)}ms") { }
}
