using System.Security.Cryptography;
using System.Text;

namespace SsBroker.Tests;

internal sealed record Welcome(string Address, string? Note = null);

[JobType("bill")]
internal sealed record Invoice(int Number, string? Reference);

/// <summary>A response, and its header ssbroker-decision.</summary>
internal sealed record Answer(int Status, string? Decision, string Text)
{
    public static readonly Answer Done = new(204, null, "");
}

/// <summary>An ASP.NET Core application in this process, and a client that signs as the activator does.</summary>
internal sealed class Site : IAsyncDisposable
{
    public static readonly string Secret = NewSecret();

    private readonly HttpClient client = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null }) { Timeout = Deadline };

    public Site(Action<WebApplicationBuilder>? prepare = null)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting().AddSingleton<IHostLifetime, NoSignals>();
        builder.Configuration.AddInMemoryCollection([new("SsBroker:Secret", Secret), new("SsBroker:Queue", "dbo.shop_queue")]);
        prepare?.Invoke(builder);
        App = builder.Build();
    }

    public WebApplication App { get; }

    public string Url => App.Urls.Single();

    public static string NewSecret() => $"whsec_{Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))}";

    public static async Task<Site> StartAsync(Action<JobEndpoint> map, Action<WebApplicationBuilder>? prepare = null)
    {
        var site = new Site(prepare);
        map(site.App.MapJobs("/jobs"));
        await site.App.StartAsync();
        return site;
    }

    public HttpRequestMessage Request(string body, string? secret = null, int age = 0, string id = "msg_1") =>
        Request(Encoding.UTF8.GetBytes(body), secret, age, id);

    public HttpRequestMessage Request(byte[] body, string? secret = null, int age = 0, string id = "msg_1")
    {
        var timestamp = DateTimeOffset.UtcNow.ToUnixTimeSeconds() - age;
        byte[] signed = [.. Encoding.UTF8.GetBytes($"{id}.{timestamp}."), .. body];
        var signature = HMACSHA256.HashData(Convert.FromBase64String((secret ?? Secret)["whsec_".Length..]), signed);
        return new(HttpMethod.Post, $"{Url}/jobs")
        {
            Content = new ByteArrayContent(body),
            Headers =
            {
                { "webhook-id", id },
                { "webhook-timestamp", $"{timestamp}" },
                { "webhook-signature", $"v1,{Convert.ToBase64String(signature)}" },
            },
        };
    }

    public Task<Answer> PostAsync(string body) => PostAsync(Request(body));

    public async Task<Answer> PostAsync(HttpRequestMessage request, CancellationToken cancellation = default)
    {
        using var response = await client.SendAsync(request, cancellation);
        var decision = response.Headers.TryGetValues("ssbroker-decision", out var values) ? values.Single() : null;
        return new((int)response.StatusCode, decision, await response.Content.ReadAsStringAsync(cancellation));
    }

    /// <summary>Calls the endpoint on this thread, without a connection or middleware.</summary>
    public async Task<Answer> CallAsync(HttpRequestMessage request, CancellationToken aborted = default)
    {
        using var text = new MemoryStream();
        var http = new DefaultHttpContext { RequestServices = App.Services, RequestAborted = aborted, Response = { Body = text } };
        http.Request.Body = await request.Content!.ReadAsStreamAsync(aborted);
        foreach (var (name, values) in request.Headers)
        {
            http.Request.Headers[name] = values.Single();
        }
        await App.Services.GetRequiredService<EndpointDataSource>().Endpoints.Single().RequestDelegate!(http).WaitAsync(Deadline, CancellationToken.None);
        return new(http.Response.StatusCode, http.Response.Headers["ssbroker-decision"], Encoding.UTF8.GetString(text.ToArray()));
    }

    public async ValueTask DisposeAsync()
    {
        client.Dispose();
        await App.DisposeAsync();
    }

    /// <summary>With the default lifetime, Ctrl-C would stop the site instead of the tests.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
