using System.Collections.Concurrent;

namespace SsBroker.Tests;

/// <summary>Ordered messages and the events of a watch.</summary>
internal static class OrderTests
{
    public static async Task TheMessagesOfAKeyShareOneDialogInTheirOrder(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        foreach (var destination in new Destination[] { new("shop") { Key = "7" }, new(Stage.Jobs.From, Stage.Jobs.To) { Key = "7" } })
        {
            for (var number = 0; number < 10; number++)
            {
                await connection.SendAsync(destination, new Invoice(number, null));
            }
            await connection.ScheduleAsync(destination, "last", new Invoice(10, null), Schedule.After(TimeSpan.Zero));
            await Until(async () => await stage.SqlAsync("SELECT COUNT(*) FROM dbo.shop_queue") == "11");
            Equal("1", await stage.SqlAsync("SELECT COUNT(DISTINCT conversation_handle) FROM dbo.shop_queue"));

            var lines = await stage.SsBrokerAsync("receive", "dbo.shop_queue", "--max", "11");
            Equal("0 1 2 3 4 5 6 7 8 9 10", string.Join(' ', lines.Split("number\\\":").Skip(1).Select(rest => rest.Split(',')[0])));
        }
    }

    public static async Task AWatchDeliversItsBackfillItsChangesAndATruncation(Stage stage)
    {
        ConcurrentQueue<string> seen = [];
        await using var site = await Site.StartAsync(jobs => jobs
            .On((Orders _) => seen.Enqueue("the job of the table's name"))
            .On((OrderChange change) => seen.Enqueue(FormattableString.Invariant($"{change.Op}{change.Before?.Id}>{change.After?.Total}"))));
        await stage.SqlAsync("CREATE TABLE dbo.Orders (id bigint PRIMARY KEY, total decimal(9, 2) NOT NULL); INSERT INTO dbo.Orders VALUES (7, 9.5)");
        await stage.SsBrokerAsync("watch", "add", "dbo.Orders", "--capture", "tracking", "--backfill", "--yes");
        using var activator = await stage.StartActivatorAsync(site.Url, $$"""
            [[app]]
            name = "orders"
            on = { database = "Shop", schema = "ssbroker_watch", queue = "Orders" }
            kind = "http"
            http = { url = "{{site.Url}}/jobs", secret = "{{Site.Secret}}", success = [204] }
            """);

        await Until(() => Task.FromResult(!seen.IsEmpty));
        foreach (var change in new[] { "UPDATE dbo.Orders SET total = 12", "DELETE FROM dbo.Orders", "INSERT INTO dbo.Orders VALUES (8, 1)", "TRUNCATE TABLE dbo.Orders" })
        {
            var before = seen.Count;
            await stage.SqlAsync(change);
            await Until(() => Task.FromResult(seen.Count > before));
        }
        Equal("r>9.50 u>12.00 d7> c>1.00 t>", string.Join(' ', seen));
    }

    public static async Task OnlyAnEventWithoutATypeGoesToTheHandlerOfItsTable()
    {
        await using var site = await Site.StartAsync(jobs => jobs.On((Orders _) => { }).On((OrderChange _) => { }));
        foreach (var (body, status) in new[]
        {
            ("""{"op":"t","source":{"schema":"dbo","table":"Orders"}}""", 204),
            ("""{"op":"t","source":{"schema":"archive","table":"Orders"}}""", 501),
            ("""{"op":"t","source":{"table":"Orders"}}""", 501),
            ("""{"type":7,"op":"t","source":{"schema":"dbo","table":"Orders"}}""", 501),
            ("""{"op":"t","source":"dbo.Orders"}""", 501),
        })
        {
            Equal((body, status), (body, (await site.PostAsync(body)).Status));
        }
    }

    private sealed record Orders;

    [JobType("dbo.Orders")]
    private sealed record OrderChange(string Op, Order? Before, Order? After);

    private sealed record Order(long Id, decimal? Total);
}
