using System.Diagnostics;
using System.Text;

namespace SsBroker.Tests;

/// <summary>The endpoint's responses, without an activator or a database.</summary>
internal static class EndpointTests
{
    private const string Ann = """{"type":"Welcome","address":"ann"}""";

    private static readonly Answer Done = Answer.Done;

    public static async Task EachKindReachesItsHandlerWithItsServices()
    {
        List<object?> seen = [];
        await using var site = await Site.StartAsync(
            jobs => jobs
                .On((Welcome job, StringBuilder scoped, [FromKeyedServices("key")] Version keyed, Uri? absent) =>
                    seen.Add($"{job.Address} {scoped.Append('x')} {keyed} {absent is null}"))
                .On(async ValueTask (Invoice job, JobContext context) =>
                {
                    await Task.Delay(50);
                    seen.Add($"{job.Number} {context.Id} {context.Attempt}");
                }),
            builder => builder.Services.AddScoped(_ => new StringBuilder()).AddKeyedSingleton("key", new Version(1, 2)));
        Equal(Done, await site.PostAsync(Ann));
        Equal(Done, await site.PostAsync("""{"Address":"bob","newer":1,"type":"Welcome"}"""));
        var request = site.Request("""{"type":"bill","number":7}""", id: "abc");
        request.Headers.Add("ssbroker-attempt", "3");
        Equal(Done, await site.PostAsync(request));
        // The id begins the published SHA-256 of "abc".
        Equal("ann x 1.2 True|bob x 1.2 True|7 ba7816bf-8f01-cfea-4141-40de5dae2223 3", string.Join('|', seen));
    }

    public static async Task AWrongOrOldSignatureReachesNoHandler()
    {
        var calls = 0;
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _) => { calls++; }));
        var (unsigned, otherBody, otherId) = (site.Request(Ann), site.Request(Ann), site.Request(Ann));
        unsigned.Headers.Remove("webhook-signature");
        otherBody.Content = new StringContent(Ann.Replace("ann", "eve", StringComparison.Ordinal));
        otherId.Headers.Remove("webhook-id");
        otherId.Headers.Add("webhook-id", "msg_2");
        foreach (var (request, reason) in new[]
        {
            (unsigned, "not signed"), (otherBody, "not valid"), (otherId, "not valid"), (site.Request(Ann, Site.NewSecret()), "not valid"),
            (site.Request("not JSON", Site.NewSecret()), "not valid"), (site.Request(Ann, age: 310), "clocks"), (site.Request(Ann, age: -3600), "clocks"),
        })
        {
            Expect(401, null, reason, await site.PostAsync(request));
        }
        Equal(0, calls);
    }

    public static async Task BothSecretsAndSeveralSignaturesAreAccepted()
    {
        var second = Site.NewSecret();
        await using var site = await Site.StartAsync(
            jobs => jobs.On((Welcome _) => { }), builder => builder.Configuration["SsBroker:SecondSecret"] = $"{second.TrimEnd('=')}\n");
        Equal(Done, await site.PostAsync(site.Request(Ann, second)));
        var request = site.Request(Ann);
        var signature = request.Headers.GetValues("webhook-signature").Single();
        request.Headers.Remove("webhook-signature");
        request.Headers.Add("webhook-signature", $"v1,AAAA {signature} v2,x");
        Equal(Done, await site.PostAsync(request));
    }

    public static async Task ABodyAboveTheLimitReachesNoHandler()
    {
        var calls = 0;
        await using var site = await Site.StartAsync(
            jobs => jobs.On((Welcome _) => { calls++; }), builder => builder.WebHost.ConfigureKestrel(server => server.Limits.MaxRequestBodySize = 1000));
        foreach (var isChunked in new[] { false, true })
        {
            var request = site.Request(Ann.PadRight((1 << 20) + 1));
            request.Headers.TransferEncodingChunked = isChunked;
            Expect(413, "dead", "MaxBodySize, which is 1048576 bytes", await site.PostAsync(request));
        }
        Equal(0, calls);
        Equal(Done, await site.PostAsync(Ann.PadRight(1 << 20)));
    }

    public static async Task TextThatIsNotJsonIsADeadLetterAndOtherJsonIsRetried()
    {
        var calls = 0;
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _) => { calls++; }).On((Invoice _) => { calls++; }));
        foreach (var body in new[] { "", "hello", Ann[..^1], Ann + Ann, new string('[', 10_000), Ann.Replace('s', 'ß') })
        {
            Expect(400, "dead", "not valid JSON", await site.PostAsync(site.Request(Encoding.Latin1.GetBytes(body))));
        }
        foreach (var (body, status, reason) in new[]
        {
            ("""{"type":"Newer"}""", 501, "the type \"Newer\""), ("""{"type":"welcome"}""", 501, "the type \"welcome\""),
            ("{}", 501, "without"), ("[1]", 501, "without"), ("null", 501, "without"), ("""{"type":7}""", 501, "without"),
            ("""{"type":"Welcome"}""", 500, "address"), ("""{"type":"Welcome","address":null}""", 500, "Address"),
            ("""{"type":"bill"}""", 500, "number"), ("""{"type":"bill","number":"x"}""", 500, "number"),
        })
        {
            Expect(status, null, reason, await site.PostAsync(body));
        }
        Equal(0, calls);
    }

    public static async Task AnExceptionFailsRejectsOrPostponesTheJob()
    {
        Exception? error = null;
        await using var site = await Site.StartAsync(jobs => jobs.On(void (Invoice _) => throw error!).On(async (Welcome _) =>
        {
            await Task.Delay(20);
            throw error!;
        }));
        foreach (var body in new[] { Ann, """{"type":"bill","number":7}""" })
        {
            error = new TaskCanceledException("slow");
            Expect(500, null, "TaskCanceledException: slow\nStack trace:\n   at ", await site.PostAsync(body));
            error = new InvalidOperationException("not saved", new IOException("wrapper", new TimeoutException("slow")));
            Expect(500, null, "InvalidOperationException: not saved ---> TimeoutException: slow\nStack trace:\n", await site.PostAsync(body));
            error = new RejectJobException("kein\r\nKunde in Köln");
            Equal(new(422, "dead", "kein\r\nKunde in Köln"), await site.PostAsync(body));
            error = new PostponeJobException(TimeSpan.FromSeconds(1.5));
            Expect(503, "retry=1500ms", "postponed", await site.PostAsync(body));
        }
    }

    public static async Task ATaskInsideTheReturnedTaskIsAwaited()
    {
        static async Task<int> FailAsync()
        {
            await Task.Delay(20);
            throw new IOException("inner");
        }
        foreach (var start in new Func<Task>[]
        {
            () => Task.FromResult<Task>(FailAsync()),
            () => Task.Factory.StartNew(FailAsync),
            () => Task.FromResult(Task.FromResult(FailAsync())),
            () => Task.FromResult(new ValueTask(FailAsync())),
            () => Task.WhenAll(Task.Factory.StartNew(FailAsync), Task.Factory.StartNew(FailAsync)),
        })
        {
            await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _) => start()).On((Invoice _) => new ValueTask(start())));
            Expect(500, null, "IOException: inner", await site.PostAsync(Ann));
            Expect(500, null, "IOException: inner", await site.PostAsync("""{"type":"bill","number":7}"""));
        }
    }

    public static async Task AStackTraceReachesTheHandlerBelowManyFramesOfTheFramework()
    {
        var nested = new string('[', 40) + "true";
        await using var site = await Site.StartAsync(jobs => jobs.On(void (Welcome _) => System.Text.Json.JsonSerializer.Deserialize<int[][][][][][]>(nested)));
        var lines = (await site.PostAsync(Ann)).Text.Split('\n');
        Contains("JsonException: ", lines[0]);
        Equal("Stack trace:", lines[1]);
        Contains("System.Text.Json", lines[2]);
        Contains(nameof(AStackTraceReachesTheHandlerBelowManyFramesOfTheFramework), lines[3]);
    }

    public static async Task TheTokenIsCancelledWhenTheActivatorStopsWaiting()
    {
        using var waiting = new CancellationTokenSource();
        var cancelled = new TaskCompletionSource();
        await using var site = await Site.StartAsync(jobs => jobs.On(async (Welcome _, CancellationToken token) =>
        {
            await waiting.CancelAsync();
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancelled.SetResult();
        }));
        await Throws<OperationCanceledException>("", () => site.PostAsync(site.Request(Ann), waiting.Token));
        await cancelled.Task.WaitAsync(Deadline);
    }

    public static async Task TheTraceContinuesWithAndWithoutALogger()
    {
        foreach (var hasLogger in new[] { false, true })
        {
            string? seen = null;
            await using var site = await Site.StartAsync(
                jobs => jobs.On((Welcome _) => { seen = $"{Activity.Current?.ParentId} {Activity.Current?.TraceStateString}"; }),
                builder => builder.Logging.AddConsole().SetMinimumLevel(hasLogger ? LogLevel.Critical : LogLevel.None));
            var request = site.Request(Ann);
            request.Headers.Add("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
            request.Headers.Add("tracestate", "shop=7");
            Equal(Done, await site.PostAsync(request));
            Equal("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01 shop=7", seen);
        }
    }

    public static async Task AHandlerThatCouldLoseJobsIsRejectedAtStartup()
    {
        await using var site = new Site();
        var jobs = site.App.MapJobs("/jobs").On((Invoice _) => Task.FromResult(1));
        foreach (var (handler, reason) in new (Delegate, string)[]
        {
            (async void (Welcome _) => await Task.Yield(), "async void"),
            ((Welcome _) => Results.Problem(), "returns Task"),
            ((Welcome _) => Task.FromResult(false), "returns Task"),
            ((Welcome _) => Task.FromResult(Task.CompletedTask), "returns Task"),
            ((Welcome job) => job.Address.Select(char.IsDigit), "returns Task"),
            (() => { }, "first parameter"),
            ((JobContext _, Welcome _) => { }, "first parameter"),
            ((IConfiguration _) => { }, "first parameter"),
            ((string _) => { }, "cannot be a job"),
            ((Welcome _, Version missing) => { }, "\"missing\", but no service"),
            ((Invoice _) => { }, "already has a handler"),
        })
        {
            await Throws<ArgumentException>(reason, () => jobs.On(handler));
        }
    }

    public static async Task InvalidOptionsAreRejectedAtStartup()
    {
        foreach (var (key, value) in new[]
        {
            ("Secret", null), ("Secret", "whsec_"), ("Secret", "whsec_hunter2!"), ("SecondSecret", "hunter2!"), ("MaxBodySize", "0"),
            ("Queue", "shop_queue"), ("Queue", "a.b.c"), ("Secrte", "hunter2"),
        })
        {
            await using var site = new Site(builder => builder.Configuration[$"SsBroker:{key}"] = value);
            var error = await Throws<InvalidOperationException>(key, () => site.App.MapJobs("/jobs"));
            Equal(false, error.ToString().Contains("hunter2", StringComparison.Ordinal));
        }
    }

    private static void Expect(int status, string? decision, string reason, Answer answer)
    {
        Equal(new(status, decision, answer.Text), answer);
        Contains(reason, answer.Text);
    }
}
