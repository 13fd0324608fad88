// A feed-mode handler for the activator (kind = "feed"). It needs no SQL driver.
//
// usage: dotnet Handler.dll [REPLY_TYPE]
//
// It logs each message. With a message type as its argument, it also replies.
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

// Only the protocol uses the real stdout. From here on, Console.WriteLine writes to stderr, and so to the activator's
// log. Redirect the stdin of any child process.
using var input = new StreamReader(Console.OpenStandardInput());
using var answers = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
Console.SetOut(Console.Error);
Console.SetIn(TextReader.Null);

var replyType = args.FirstOrDefault();
var json = new JsonSerializerOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

// Each line after the greeting is a message. The activator closes stdin when the handler is to exit.
while (input.ReadLine() is { } line)
{
    var message = JsonNode.Parse(line)!;
    var version = (int?)message["hello"];
    // The first line break ends any output that lacks its own.
    if (version is null) answers.WriteLine("\n" + JsonSerializer.Serialize(await Decide(message), json));
    else if (version != 1) throw new NotSupportedException($"feed protocol {version} is not supported");
}

// Does the work. Its result is used only with `ssbroker init --reply`, as the reply.
// After an exception, the message is tried again.
// The message is done when it returns, so await everything that it starts. Reject and Postpone are described below.
//
// A message can arrive more than once, always with the same "conversation" and "sequence". Use both as an
// idempotency key. `message` also has "attempt", "type" and the other fields of the feed protocol.
static async Task<string?> Handle(string text, JsonNode message)
{
    var attempt = message["attempt"];
    await Console.Out.WriteLineAsync($"handling {Start(text, 100)} (attempt {attempt})");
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

async Task<object> Decide(JsonNode message)
{
    var id = (long)message["id"]!;
    try
    {
        if (TextOf(message["body"]) is not { } text) return new { id, dead = "the body is not text" };
        var reply = await Finish(Handle(text, message));
        if (replyType is null || reply is null) return new { id, done = true };
        return new { id, reply = new { type = replyType, body = new { text = reply } }, done = true };
    }
    catch (Reject reason)
    {
        return new { id, dead = Start(reason.Message, 2000) };
    }
    catch (Postpone delay)
    {
        return new { id, retry = delay.Message };
    }
    catch (Exception error)
    {
        Console.Error.WriteLine(error);
        return new { id, fail = Describe(error) };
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

// Returns the text of a body, or null if it is binary. A large body arrives as a file.
static string? TextOf(JsonNode? body)
{
    if (body is null) return "";
    if ((string?)body["file"] is not { } file || (string?)body["encoding"] is not { } encoding) return (string?)body["text"];
    var text = Encoding.GetEncoding(encoding).GetString(File.ReadAllBytes(file));
    return body["bom"] is null ? text : text[1..];
}

static string Start(string text, int length) => text[..Math.Min(text.Length, length)];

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
