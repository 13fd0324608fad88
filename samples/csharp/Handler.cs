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
// log. Redirect the stdin and stdout of any child process.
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
    if ((int?)message["hello"] is not { } version) answers.WriteLine(JsonSerializer.Serialize(Decide(message), json));
    else if (version != 1) throw new NotSupportedException($"feed protocol {version} is not supported");
}

// Does the work and returns the reply, if there is one. After an exception, the message is tried again.
//
// A message can arrive more than once, always with the same "conversation" and "sequence". Use both as an
// idempotency key. `message` also has "id", "attempt", "type" and the other fields of the feed protocol.
static string? Handle(string text, JsonNode message)
{
    Console.WriteLine($"a receipt for {Start(text, 100)} (message {message["id"]}, attempt {message["attempt"]})");
    return text.ToUpperInvariant();
}

object Decide(JsonNode message)
{
    var id = (long)message["id"]!;
    try
    {
        if (TextOf(message["body"]) is not { } text) return new { id, dead = "an order has to be text" };
        var reply = Handle(text, message);
        if (replyType is null || reply is null) return new { id, done = true };
        return new { id, reply = new { type = replyType, body = new { text = reply } }, done = true };
    }
    catch (Exception error)
    {
        Console.Error.WriteLine(error);
        return new { id, fail = Start($"{error.GetType().Name}: {error.Message}", 2000) };
    }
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
