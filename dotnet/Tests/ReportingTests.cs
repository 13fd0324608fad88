using System.Text.Json.Serialization;

namespace SsBroker.Tests;

/// <summary>What the package reports about a doubtful job class and about a wrapped exception.</summary>
internal static class ReportingTests
{
    public static async Task AnAutoPropertyThatIsNotSentGetsAWarning()
    {
        var warnings = new Warnings();
        await using var site = new Site(builder => builder.Services.AddSingleton<ILogger<JobEndpoint>>(warnings));
        site.App.MapJobs("/jobs").On((Welcome _) => { }).On((Order _) => { });
        var named = warnings.Lines.Select(line => line.Split("value of ")[1].Split(',')[0]);
        Equal("Entity.Tenant Line.Count Order.Id Order.Note", string.Join(' ', named.Order(StringComparer.Ordinal)));
    }

    public static async Task TheReservedNameCanBeKeptUnderAnotherJsonName()
    {
        var seen = 0;
        await using var site = await Site.StartAsync(jobs => jobs.On((Notify job) => { seen = job.Type; }));
        Equal(Answer.Done, await site.PostAsync("""{"type":"Notify","channel":3}"""));
        Equal(3, seen);
    }

    public static async Task TheInnermostCauseSurvivesAGroupWithALongMessage()
    {
        var error = new AggregateException(new string('x', 3000), new IOException("query", new TimeoutException("no route")), new IOException());
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _) => Task.FromException(error)));
        Contains("x ---> TimeoutException: no route\n", (await site.PostAsync("""{"type":"Welcome","address":"a"}""")).Text);
    }

    public static async Task TheLogOfAFailureNamesTheTypeOfTheJob()
    {
        var warnings = new Warnings();
        await using var site = await Site.StartAsync(
            jobs => jobs.On((Welcome _) => Task.FromException(new RejectJobException("no such customer"))),
            builder => builder.Services.AddSingleton<ILogger<JobEndpoint>>(warnings));
        await site.PostAsync("""{"type":"Welcome","address":"a"}""");
        Contains("type Welcome", warnings.Scopes.Single());
        Contains("type Welcome): no such customer", warnings.Lines.Single());
    }

    private sealed record Notify([property: JsonPropertyName("channel")] int Type);

    private class Entity
    {
        protected int Tenant { get; init; }
    }

    private sealed class Order : Entity
    {
        public List<Line> Lines { get; } = [];

        public string? Note { internal get; set; }

        public int Total { get => Cents; set => Cents = value; }

        internal int Id { get; set; }

        internal int Version { get; } = 2;

        [JsonInclude]
        internal int Included { get; set; }

        [JsonIgnore]
        internal int Ignored { get; set; }

        private int Cents { get; set; }
    }

    private sealed class Line
    {
        internal int Count { get; set; }
    }

    private sealed class Warnings : ILogger<JobEndpoint>
    {
        public List<string> Lines { get; } = [];

        public List<string?> Scopes { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull
        {
            Scopes.Add(state.ToString());
            return null;
        }

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Lines.Add(formatter(state, exception));
    }
}
