using System.Collections.Concurrent;

namespace SsBroker.Tests;

/// <summary>A reverse proxy for jobs, which answers 503 while its application is down.</summary>
internal sealed class Proxy : IAsyncDisposable
{
    private readonly Site site = new();
    private readonly HttpClient client = new(new SocketsHttpHandler { UseProxy = false, ActivityHeadersPropagator = null }) { Timeout = Deadline };
    private readonly ConcurrentDictionary<(string Job, int Status), int> answers = [];

    public string Url => site.Url;

    /// <summary>The URL of the application.</summary>
    public required string Target { get; set; }

    public static async Task<Proxy> StartAsync(string target)
    {
        var proxy = new Proxy { Target = target };
        proxy.site.App.MapPost("/jobs", proxy.ForwardAsync);
        await proxy.site.App.StartAsync();
        return proxy;
    }

    /// <summary>The number of jobs that got a status at least so many times.</summary>
    public int JobsWith(int status, int times = 1) => answers.Count(it => it.Key.Status == status && it.Value >= times);

    public async ValueTask DisposeAsync()
    {
        await site.DisposeAsync();
        client.Dispose();
    }

    private async Task ForwardAsync(HttpContext http)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{Target}/jobs") { Content = new StreamContent(http.Request.Body) };
        foreach (var (name, value) in http.Request.Headers)
        {
            request.Headers.TryAddWithoutValidation(name, value.ToString());
        }
        try
        {
            using var response = await client.SendAsync(request, http.RequestAborted);
            http.Response.StatusCode = (int)response.StatusCode;
            http.Response.ContentType = response.Content.Headers.ContentType?.ToString();
            http.Response.Headers["ssbroker-decision"] = response.Headers.TryGetValues("ssbroker-decision", out var values) ? values.Single() : null;
            if (await response.Content.ReadAsStringAsync() is { Length: > 0 } text)
            {
                await http.Response.WriteAsync(text);
            }
        }
        catch (HttpRequestException)
        {
            http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        answers.AddOrUpdate((http.Request.Headers["webhook-id"].ToString(), http.Response.StatusCode), 1, (_, count) => count + 1);
    }
}
