using System.Globalization;
using System.Net;

namespace SsBroker.Tests;

/// <summary>samples/dotnet_shop, as two replicas that each have an activator and a proxy.</summary>
internal static class ShopTests
{
    private const int Orders = 1000;
    private const int OrdersInOutage = 20;
    private const string CountSchedules = "SELECT COUNT(*) FROM ssbroker.schedules WHERE name IS NOT NULL";

    public static async Task EachCommittedOrderIsShippedOnceDespiteKillsAndRollbacks(Stage stage)
    {
        await stage.SsBrokerAsync("setup", "run", Path.GetFullPath("samples/dotnet_shop/tables.sql"));
        string[] urls = [stage.ReserveUrl(), stage.ReserveUrl()];
        List<Child> allShops = [];
        async Task<Child> StartShopAsync(string url, params string[] settings)
        {
            var shop = stage.Start("dotnet", [Path.GetFullPath("target/dotnet-build/bin/Shop/release/Shop.dll"), "--urls", url, .. settings]);
            await shop.LineWithAsync("Now listening");
            allShops.Add(shop);
            return shop;
        }
        await using Proxy first = await Proxy.StartAsync(urls[0]), second = await Proxy.StartAsync(urls[1]);
        Proxy[] proxies = [first, second];
        // The default backoff would only make the test longer.
        Task<Child> StartActivatorAsync(string url) => stage.StartActivatorAsync(url, "retry = \"1s\"\nattempts = 1000\n");
        Child[] shops = [await StartShopAsync(urls[0]), await StartShopAsync(urls[1])];
        Child[] activators = [await StartActivatorAsync(first.Url), await StartActivatorAsync(second.Url)];

        var (confirmed, rolledBack) = (0, 0);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Deadline };
        using var basket = await client.PostAsJsonAsync($"{urls[0]}/baskets", new { address = "7@example.com", item = "teapot" });
        Equal("2", await stage.SqlAsync(CountSchedules));
        Task PlaceOrdersAsync(int count) => Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (number, _) =>
        {
            var replica = number;
            if (number % 7 == 0 && await OrderAsync(client, urls[replica % 2], number, "samovar") == HttpStatusCode.Conflict)
            {
                Interlocked.Increment(ref rolledBack);
            }
            await Until(async () => await OrderAsync(client, urls[replica++ % 2], number, "teapot") == HttpStatusCode.OK);
            Interlocked.Increment(ref confirmed);
        });
        async Task<int> CountAsync(string sql) => int.Parse((await stage.SqlAsync($"SELECT COUNT(*) FROM {sql}"))!, CultureInfo.InvariantCulture);
        Task UntilOrDeadAsync(Func<Task<bool>> condition) => Until(async () =>
        {
            Equal(0, await CountAsync("ssbroker.dead_letters"));
            return await condition();
        });
        // A job is in neither place while it moves from the queue to the table, so the shipments are counted too.
        Task DrainAsync() => UntilOrDeadAsync(async () => await CountAsync("dbo.Shipments") >= await CountAsync("dbo.Orders")
            && await CountAsync("dbo.shop_queue") + await CountAsync("ssbroker.work_items") == 0);

        // At first, the jobs reach the shop's fallback page instead of its handlers.
        Array.ForEach(proxies, proxy => proxy.Target += "/wrong");
        await PlaceOrdersAsync(OrdersInOutage);
        await UntilOrDeadAsync(() => Task.FromResult(proxies.Any(proxy => proxy.JobsWith(200, times: 2) > 0)));
        first.Target = urls[0];
        second.Target = urls[1];

        // Each of the four processes is killed once, while orders arrive and jobs run.
        for (var round = 0; round < 4; round++)
        {
            var (replica, shipped) = (round % 2, await CountAsync("dbo.Shipments"));
            var ordering = PlaceOrdersAsync((Orders - (2 * OrdersInOutage)) / 4);
            await Until(async () => ordering.IsFaulted || await CountAsync("dbo.Shipments") >= shipped + 50);
            var victims = round < 2 ? activators : shops;
            victims[replica].Dispose();
            victims[replica] = await (round < 2 ? StartActivatorAsync(proxies[replica].Url) : StartShopAsync(urls[replica]));
            await ordering;
        }
        await DrainAsync();

        // Three attempts are enough for an outage, and then a rollback to a version without the handler.
        Array.ForEach([.. activators, shops[0]], child => child.Dispose());
        await using var older = await Site.StartAsync(jobs => jobs.On((Welcome _) => { }));
        await using var front = await Proxy.StartAsync(urls[0]);
        await PlaceOrdersAsync(OrdersInOutage);
        using var strict = await stage.StartActivatorAsync(front.Url, "retry = \"100ms\"\nattempts = 3\n");
        await UntilOrDeadAsync(() => Task.FromResult(front.JobsWith(503, times: 4) > 0));
        front.Target = older.Url;
        await UntilOrDeadAsync(() => Task.FromResult(front.JobsWith(501, times: 4) > 0));
        await StartShopAsync(urls[0], "--PostOffice:FailureRate=0");
        front.Target = urls[0];
        await DrainAsync();

        // A killed shop can have committed an order without confirming it.
        var orders = await CountAsync("dbo.Orders");
        var repeated = allShops.SelectMany(shop => shop.Lines).Count(line => line.Contains("already has its shipment", StringComparison.Ordinal));
        Console.WriteLine($"the shop: {orders} orders, {rolledBack} rollbacks, {repeated} jobs ran again after their commit");
        Equal((Orders, true, true, true), (confirmed, orders >= Orders, rolledBack > 0, repeated > 0));
        Equal(0, await CountAsync("ssbroker.dead_letters"));
        Equal(orders, await CountAsync("dbo.Shipments"));
        Equal(orders, await CountAsync("(SELECT DISTINCT order_id FROM dbo.Shipments) AS s JOIN dbo.Orders AS o ON o.id = s.order_id"));
        Equal(0, await CountAsync("dbo.Orders WHERE item = N'samovar'"));
        Equal("1", await stage.SqlAsync(CountSchedules));
    }

    /// <summary>Returns null if the replica is down.</summary>
    private static async Task<HttpStatusCode?> OrderAsync(HttpClient client, string url, int customer, string item)
    {
        try
        {
            using var response = await client.PostAsJsonAsync($"{url}/orders", new { address = $"{customer}@example.com", item });
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
