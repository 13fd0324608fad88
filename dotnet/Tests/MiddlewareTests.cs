using System.Collections.Concurrent;
using System.Transactions;

namespace SsBroker.Tests;

/// <summary>Middleware that runs each request in a transaction, and commits it unless the endpoint throws.</summary>
internal static class MiddlewareTests
{
    private const string Ann = """{"type":"Welcome","address":"ann"}""";

    private enum Style
    {
        Transaction,
        Scope,
        CommitWhenTheResponseStarts,
    }

    public static async Task AFailedHandlerCommitsNothingAndKeepsItsAnswer(Stage stage)
    {
        await CreateEntriesAsync(stage);
        foreach (var style in Enum.GetValues<Style>())
        {
            Exception? error = null;
            await using var site = await StartAsync(stage, style, async (Welcome _, JobContext context, Work work) =>
            {
                if (work.Transaction is null || await context.TryRecordAsync(work.Transaction))
                {
                    await work.BookAsync($"{style} debit");
                    await (error is null ? work.BookAsync($"{style} credit") : Task.FromException(error));
                }
            });

            foreach (var (thrown, status, decision) in new (Exception?, int, string?)[]
            {
                (new IOException("down"), 500, null), (new RejectJobException("no"), 422, "dead"),
                (new PostponeJobException(TimeSpan.FromSeconds(1)), 503, "retry=1000ms"), (null, 204, null),
            })
            {
                error = thrown;
                var answer = await site.PostAsync(site.Request(Ann, id: $"{style}"));
                // The server replaces a response if a callback fails at its start.
                var isReplaced = style == Style.CommitWhenTheResponseStarts && thrown is not null;
                Equal(isReplaced ? (500, null) : (status, decision), (answer.Status, answer.Decision));
                Contains(isReplaced ? "" : thrown?.Message ?? "", answer.Text);
            }
            Equal("1 1", await stage.SqlAsync($"""
                SELECT CONCAT(SUM(IIF(kind = N'{style} debit', 1, 0)), ' ', SUM(IIF(kind = N'{style} credit', 1, 0))) FROM dbo.Entries
                """));
        }
    }

    public static async Task AReaderThatStaysOpenDoesNotPreventTheRollback(Stage stage)
    {
        await CreateEntriesAsync(stage);
        await using var site = await StartAsync(stage, Style.Transaction, async (Welcome _, JobContext context, Work work) =>
        {
            await context.TryRecordAsync(work.Transaction!);
            await work.BookAsync("reader");
            await new SqlCommand("SELECT kind FROM dbo.Entries", work.Connection, work.Transaction).ExecuteReaderAsync();
            throw new RejectJobException("no");
        });
        Equal(new(422, "dead", "no"), await site.PostAsync(site.Request(Ann, id: "reader")));
        Equal("0", await stage.SqlAsync("SELECT COUNT(*) FROM dbo.Entries WHERE kind = N'reader'"));
    }

    public static async Task ASuccessThatWasNeverCommittedIsNotReportedToTheNextRequest(Stage stage)
    {
        var calls = 0;
        using var timeout = new CancellationTokenSource();
        await using var connection = await stage.ConnectAsync();
        SqlTransaction? transaction = null;
        await using var site = await Site.StartAsync(jobs => jobs.On(async (Welcome _, JobContext context) =>
        {
            calls += await context.TryRecordAsync(transaction!) ? 1 : 0;
            await timeout.CancelAsync();
        }));

        // The middleware's commit is cancelled with the first request.
        foreach (var aborted in new[] { timeout.Token, CancellationToken.None })
        {
            await using (transaction = connection.BeginTransaction())
            {
                await site.CallAsync(site.Request(Ann, id: "cancelled commit"), aborted);
            }
        }
        Equal(2, calls);
    }

    public static async Task WithoutSuchMiddlewareAFailureIsLoggedOnce(Stage stage)
    {
        var errors = new Errors();
        await using var site = new Site(builder => builder.Logging.AddProvider(errors));
        var ended = new TaskCompletionSource();
        site.App.Use(async (http, next) =>
        {
            await next(http);
            ended.SetResult();
        });
        site.App.UseExceptionHandler(failed => failed.Run(_ => Task.CompletedTask));
        site.App.MapJobs("/jobs").On(async (Welcome _, JobContext context) =>
        {
            await using var connection = await stage.ConnectAsync();
            await using var transaction = connection.BeginTransaction();
            await context.TryRecordAsync(transaction);
            throw new IOException("down");
        });
        await site.App.StartAsync();

        Contains("down", (await site.PostAsync(site.Request(Ann, id: "logged"))).Text);
        await ended.Task.WaitAsync(Deadline);
        Contains("A job was not done", errors.Lines.Single());
    }

    private static Task<string?> CreateEntriesAsync(Stage stage) =>
        stage.SqlAsync("IF OBJECT_ID(N'dbo.Entries') IS NULL CREATE TABLE dbo.Entries (kind nvarchar(50))");

    private static async Task<Site> StartAsync(Stage stage, Style style, Delegate handler)
    {
        var site = new Site(builder => builder.Services.AddScoped(_ => new Work(new(stage.ConnectionString))));
        site.App.Use(async (http, next) =>
        {
            var work = http.RequestServices.GetRequiredService<Work>();
            using var scope = style == Style.Scope ? new TransactionScope(TransactionScopeAsyncFlowOption.Enabled) : null;
            await work.Connection.OpenAsync();
            work.Transaction = scope is null ? work.Connection.BeginTransaction() : null;
            if (style == Style.CommitWhenTheResponseStarts)
            {
                http.Response.OnStarting(() => work.Transaction!.CommitAsync());
            }

            await next(http);
            scope?.Complete();
            if (style == Style.Transaction)
            {
                await work.Transaction!.CommitAsync();
            }
        });
        site.App.MapJobs("/jobs").On(handler);
        await site.App.StartAsync();
        return site;
    }

    /// <summary>The connection and the transaction of one request.</summary>
    private sealed class Work(SqlConnection connection) : IDisposable
    {
        public SqlConnection Connection => connection;

        public SqlTransaction? Transaction { get; set; }

        public async Task BookAsync(string kind)
        {
            await using var command = new SqlCommand($"INSERT INTO dbo.Entries VALUES (N'{kind}')", connection, Transaction);
            await command.ExecuteNonQueryAsync();
        }

        public void Dispose() => connection.Dispose();
    }

    private sealed class Errors : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                Lines.Enqueue(formatter(state, exception));
            }
        }

        public void Dispose()
        {
        }
    }
}
