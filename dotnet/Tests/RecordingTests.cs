using System.Data;

namespace SsBroker.Tests;

/// <summary><see cref="JobContext.TryRecordAsync"/>. Each test has job ids of its own.</summary>
internal static class RecordingTests
{
    private const string Commit = """{"type":"Welcome","address":"commit"}""";
    private const string Throw = """{"type":"Welcome","address":"throw"}""";

    public static async Task OnlyACommitCountsAndOnlyOnceAtFourIsolationLevels(Stage stage)
    {
        // The emulator does not support SNAPSHOT.
        foreach (var level in new[] { IsolationLevel.ReadCommitted, IsolationLevel.ReadUncommitted, IsolationLevel.Serializable, IsolationLevel.RepeatableRead })
        {
            List<bool> results = [];
            await using var site = await StartAsync(stage, results, level);
            foreach (var (body, status) in new[] { (Throw, 500), (Commit, 204), (Commit, 204) })
            {
                var answer = await site.PostAsync(site.Request(body, id: $"{level}"));
                Equal(answer with { Status = status }, answer);
            }
            Equal("True True False", string.Join(' ', results));
        }
    }

    /// <summary>The retrying strategy of EF Core repeats a whole transaction, also after a commit whose response was lost.</summary>
    public static async Task ARepeatedTransactionSendsItsJobOnce(Stage stage)
    {
        var context = new JobContext(Guid.NewGuid(), queue: "dbo.shop_queue");
        foreach (var (address, commits) in new[] { ("failed", false), ("committed", true), ("repeated", true) })
        {
            await using var connection = await stage.ConnectAsync();
            await using var transaction = connection.BeginTransaction();
            Equal(address != "repeated", await context.TryRecordAsync(transaction));
            if (address != "repeated")
            {
                await transaction.SendAsync(Stage.Jobs, new Welcome(address));
            }
            await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
        }
        Contains("committed", (await stage.ReceiveAsync()).ToString());
        Equal("0", await stage.SqlAsync("SELECT COUNT(*) FROM dbo.shop_queue"));
    }

    public static async Task OfConcurrentAttemptsAtTwoReplicasOneWins(Stage stage)
    {
        List<bool> results = [];
        await using Site first = await StartAsync(stage, results), second = await StartAsync(stage, results);
        var id = Guid.NewGuid();
        await Task.WhenAll(new[] { first, second, first, second }.Select(async (site, index) =>
        {
            // A resent message has another webhook-id, and the same id in its envelope.
            var request = site.Request(Commit, id: $"resent {index}");
            request.Headers.Add("ssbroker-message-id", $"{id}");
            Equal(204, (await site.PostAsync(request)).Status);
        }));
        Equal("False False False True", string.Join(' ', results.Order()));
        Equal("[dbo].[shop_queue]", await stage.SqlAsync($"SELECT queue_name FROM ssbroker.handled_messages WHERE message_id = '{id}'"));
    }

    public static async Task RowsOfItsQueueAreRemovedAfter30Days(Stage stage)
    {
        const string Add = """
            INSERT INTO ssbroker.handled_messages SELECT name, NEWID(), DATEADD(day, -age, SYSUTCDATETIME())
            FROM (VALUES (N'[a b].[c]]d]', 31), (N'[a b].[c]]d]', 29), (N'[dbo].[other]', 31)) AS old (name, age)
            """;
        const string Count = "SELECT COUNT(*) FROM ssbroker.handled_messages WHERE handled < DATEADD(day, -1, SYSUTCDATETIME())";
        await using var site = await StartAsync(stage, [], queue: "[a b].[c]]d]");
        await stage.SqlAsync(Add);
        await site.PostAsync(site.Request(Commit, id: "first"));
        Equal("2", await stage.SqlAsync(Count));
        await stage.SqlAsync(Add);
        for (var job = 0; job < 100; job++)
        {
            await site.PostAsync(site.Request(Commit, id: $"later {job}"));
        }
        Equal("4", await stage.SqlAsync(Count));
    }

    public static async Task TheRolesAreEnoughAndAnErrorIsNeverTakenForADuplicate(Stage stage)
    {
        await stage.SqlAsync("""
            CREATE LOGIN web WITH PASSWORD = 'Secret-456'; CREATE USER web FOR LOGIN web;
            ALTER ROLE ssbroker_sender ADD MEMBER web; GRANT RECEIVE ON dbo.shop_replies TO web;
            ALTER ROLE ssbroker_consumer ADD MEMBER web; GRANT RECEIVE ON dbo.shop_queue TO web;
            """);
        var login = $"{stage.ConnectionString};User ID=web;Password=Secret-456";
        await using var connection = new SqlConnection(login);
        await connection.SendAsync(Stage.Jobs, new Welcome("ann"));
        foreach (var (queue, status, reason) in new[] { ("dbo.shop_queue", 204, ""), ("dbo.other", 500, "predicate"), ("", 500, "SsBroker:Queue") })
        {
            await using var site = await StartAsync(stage, [], queue: queue, login: login);
            var answer = await site.PostAsync(site.Request(Commit, id: "roles"));
            Equal(answer with { Status = status }, answer);
            Contains(reason, answer.Text);
        }
    }

    private static Task<Site> StartAsync(
        Stage stage, List<bool> results, IsolationLevel level = IsolationLevel.ReadCommitted, string queue = "dbo.shop_queue", string? login = null) =>
        Site.StartAsync(
            jobs => jobs.On(async (Welcome job, JobContext context) =>
            {
                await using var connection = new SqlConnection(login ?? stage.ConnectionString);
                await connection.OpenAsync();
                await using var transaction = connection.BeginTransaction(level);
                // With this setting, a duplicate key would doom the transaction.
                await using var setting = new SqlCommand("SET XACT_ABORT ON", connection, transaction);
                await setting.ExecuteNonQueryAsync();
                var isNew = await context.TryRecordAsync(transaction);
                lock (results)
                {
                    results.Add(isNew);
                }
                Equal("commit", job.Address);
                setting.CommandText = "SELECT @@OPTIONS & 16384";
                Equal(16384, await setting.ExecuteScalarAsync());
                await transaction.CommitAsync();
            }),
            builder => builder.Configuration["SsBroker:Queue"] = queue);
}
