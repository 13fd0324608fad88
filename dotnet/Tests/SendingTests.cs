using System.Data.Common;
using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Transactions;

namespace SsBroker.Tests;

/// <summary>What arrives on the queue, as the Rust program reads it.</summary>
internal static class SendingTests
{
    private const string CountQueued = "SELECT COUNT(*) FROM dbo.shop_queue";

    public static async Task AJobExistsOnlyIfItsTransactionCommits(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        await using var rolledBack = connection.BeginTransaction();
        await rolledBack.SendAsync(Stage.Jobs, new Welcome("eve"));
        await Throws<InvalidOperationException>("transaction", () => connection.SendAsync(Stage.Jobs, new Welcome("eve")));
        await rolledBack.RollbackAsync();
        await Throws<InvalidOperationException>("rolled back", () => rolledBack.SendAsync(Stage.Jobs, new Welcome("eve")));

        using var activity = new Activity("order") { TraceStateString = "shop=7" }.Start();
        await using var committed = connection.BeginTransaction();
        await committed.SendAsync(Stage.Jobs, new Welcome("Köln's <ann>"));
        await committed.CommitAsync();
        var message = await stage.ReceiveAsync();
        Equal("""{"type":"Welcome","address":"Köln's <ann>","note":null}""", (string?)message["body"]!["text"]);
        Equal((activity.Id, "shop=7"), ((string?)message["headers"]!["traceparent"], (string?)message["headers"]!["tracestate"]));
        Equal(true, Guid.TryParse((string?)message["headers"]!["message-id"], out _));
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task TheNameOfInitIsADestinationAndATypoSendsNothing(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        foreach (var name in new[] { "", "dbo.shop_queue", "//shop/service", "shop " })
        {
            await Throws<ArgumentException>("ssbroker init", () => new Destination(name));
        }
        foreach (var name in new[] { "shpo", "Shop", "shop_queue" })
        {
            await Throws<DbException>($"//{name}/", () => connection.SendAsync(new Destination(name), new Welcome("eve")));
        }

        await connection.SendAsync(new Destination("shop"), new Welcome("ann"));
        Contains("ann", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
        Equal("0", await stage.SqlAsync("SELECT COUNT(*) FROM sys.transmission_queue"));
    }

    public static async Task AConnectionJoinsItsTransactionScope(Stage stage)
    {
        foreach (var address in new[] { "eve", "ann" })
        {
            using var scope = NewScope();
            await using var closed = new SqlConnection(stage.ConnectionString);
            await closed.SendAsync(Stage.Jobs, new Welcome(address));
            if (address == "ann")
            {
                scope.Complete();
            }
        }
        Contains("\"ann\"", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task AConnectionThatWasOpenedBeforeItsScopeJoinsIt(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        using (NewScope())
        {
            await connection.SendAsync(Stage.Jobs, new Welcome("eve"));
            // EF Core does this in SaveChanges.
            connection.EnlistTransaction(Transaction.Current);
            await connection.SendAsync(Stage.Jobs, new Welcome("eve"));
        }
        using (NewScope())
        {
            await connection.ScheduleAsync(Stage.Jobs, "eve", new Welcome("eve"), Schedule.After(TimeSpan.FromDays(1)));
        }
        Equal(false, await connection.UnscheduleAsync(Stage.Jobs, "eve"));
        using (var scope = NewScope())
        {
            await connection.SendAsync(Stage.Jobs, new Welcome("ann"));
            scope.Complete();
        }
        Contains("ann", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task AnAbortedScopeSendsNothingAndACompletedOneStillSends(Stage stage)
    {
        await using var early = await stage.ConnectAsync();
        using (NewScope())
        {
            Transaction.Current!.Rollback();
            await Throws<TransactionException>("", () => early.SendAsync(Stage.Jobs, new Welcome("eve")));
        }
        using (var scope = NewScope())
        {
            await using var connection = await stage.ConnectAsync();
            await connection.SendAsync(Stage.Jobs, new Welcome("ann"));
            scope.Complete();
            await connection.SendAsync(Stage.Jobs, new Welcome("ann"));
        }
        Contains("ann", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
        Contains("ann", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task AScopeThatTheServerHasRolledBackSendsNothing(Stage stage)
    {
        await stage.SqlAsync("CREATE TABLE dbo.Customers (id int PRIMARY KEY)");
        await using var connection = new SqlConnection(stage.ConnectionString);
        var (eve, tomorrow) = (new Welcome("eve"), Schedule.After(TimeSpan.FromDays(1)));
        var scope = NewScope();
        try
        {
            await connection.OpenAsync();
            await connection.ScheduleAsync(Stage.Jobs, "eve", eve, Schedule.At(DateTime.UtcNow.AddDays(1)));
            Equal((true, false), (await connection.UnscheduleAsync(Stage.Jobs, "eve"), await connection.UnscheduleAsync(Stage.Jobs, "eve")));
            await using var duplicate = new SqlCommand("SET XACT_ABORT ON; INSERT INTO dbo.Customers VALUES (1), (1)", connection);
            await Throws<DbException>("duplicate", () => duplicate.ExecuteNonQueryAsync());

            await Throws<DbException>("rolled back", () => connection.SendAsync(Stage.Jobs, eve));
            await Throws<DbException>("rolled back", () => connection.ScheduleAsync(Stage.Jobs, "eve", eve, tomorrow));
            await Throws<DbException>("rolled back", () => connection.UnscheduleAsync(Stage.Jobs, "eve"));
            scope.Complete();
            await Throws<DbException>("rolled back", () => connection.SendAsync(Stage.Jobs, eve));
        }
        finally
        {
            try
            {
                scope.Dispose();
            }
            catch (TransactionException)
            {
                // The scope learns of the rollback only when it commits.
            }
        }
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task ASendInAScopeIsOneRequest(Stage stage)
    {
        using var scope = NewScope();
        await using var connection = await stage.ConnectAsync();
        connection.StatisticsEnabled = true;
        await connection.SendAsync(Stage.Jobs, new Welcome("eve"));
        Equal(1L, connection.RetrieveStatistics()["ServerRoundtrips"]);
    }

    public static async Task AConnectionWithEnlistFalseIgnoresTheScope(Stage stage)
    {
        await using var connection = new SqlConnection($"{stage.ConnectionString};enlist=False");
        await connection.OpenAsync();
        using (NewScope())
        {
            await connection.SendAsync(Stage.Jobs, new Welcome("audit"));
        }
        Contains("audit", (string?)(await stage.ReceiveAsync())["body"]!["text"]);
    }

    public static async Task WithoutTheEnvelopeTSqlReadsTheJob(Stage stage)
    {
        await using var closed = new SqlConnection(stage.ConnectionString);
        await closed.SendAsync(new(Stage.Jobs.From, Stage.Jobs.To) { UseEnvelope = false }, new Invoice(7, "歯"));
        Equal(System.Data.ConnectionState.Closed, closed.State);
        Equal(
            """{"type":"bill","number":7,"reference":"歯"}""",
            await stage.SqlAsync("WAITFOR (RECEIVE TOP (1) CAST(message_body AS nvarchar(max)) FROM dbo.shop_queue)"));
    }

    public static async Task AnyTextArrivesUnchanged(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        foreach (var useEnvelope in new[] { true, false })
        {
            foreach (var text in new[] { new string('歯', 50_000), "\0\u0085\uFFFD\uE000😀\"\\" })
            {
                await connection.SendAsync(new(Stage.Jobs.From, Stage.Jobs.To) { UseEnvelope = useEnvelope }, new Note { Text = text });
                Equal(text, (string?)JsonNode.Parse((string)(await stage.ReceiveAsync())["body"]!["text"]!)!["text"]);
            }
        }
    }

    public static async Task ADelayedJobWaitsAndIsPartOfTheTransaction(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        await connection.SendAsync(Stage.Jobs, new Welcome("tomorrow"), TimeSpan.FromDays(1));
        await using (var rolledBack = connection.BeginTransaction())
        {
            await rolledBack.SendAsync(Stage.Jobs, new Welcome("eve"), TimeSpan.FromSeconds(1));
        }
        var clock = Stopwatch.StartNew();
        await connection.SendAsync(Stage.Jobs, new Welcome("soon"), TimeSpan.FromSeconds(1.2));
        Contains("soon", (await stage.ReceiveAsync()).ToString());
        Equal(true, clock.Elapsed >= TimeSpan.FromSeconds(1.2));
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    public static async Task AnInvalidCallSendsNothing(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var ann = new Welcome("ann");
        await Throws<DbException>("\"//it's/unknown\" does not exist", () => connection.SendAsync(new("//it's/unknown", Stage.Jobs.To), ann));
        await Throws<DbException>("contract \"c\"", () => connection.SendAsync(new(Stage.Jobs.From, Stage.Jobs.To) { Contract = "c" }, ann));
        await Throws<DbException>("type \"t\"", () => connection.SendAsync(new(Stage.Jobs.From, Stage.Jobs.To) { MessageType = "t" }, ann));
        await Throws<ArgumentOutOfRangeException>("delay", () => connection.SendAsync(Stage.Jobs, ann, TimeSpan.FromMilliseconds(-1)));
        await Throws<ArgumentOutOfRangeException>("delay", () => connection.SendAsync(Stage.Jobs, ann, TimeSpan.MaxValue));
        await Throws<ArgumentException>("reserved", () => connection.SendAsync(Stage.Jobs, new Export("pdf")));
        foreach (var job in new object[] { "text", 7, new { Address = "ann" }, (1, 2), new[] { ann }, new JsonObject(), new object() })
        {
            await Throws<ArgumentException>("cannot be a job", () => connection.SendAsync(Stage.Jobs, job));
        }
        Equal("0", await stage.SqlAsync(CountQueued));
    }

    private static TransactionScope NewScope() => new(TransactionScopeOption.Required, Deadline, TransactionScopeAsyncFlowOption.Enabled);

    private sealed record Export([property: JsonPropertyName("Type")] string Format);

    private sealed class Note
    {
        public required string Text;
    }
}
