using System.Globalization;
using System.Net;

namespace SsBroker.Tests;

/// <summary>samples/dotnet_shop, as two replicas that each have an activator.</summary>
internal static class ShopTests
{
    private const int Orders = 1000;
    private const string CountSchedules = "SELECT COUNT(*) FROM ssbroker.schedules WHERE name IS NOT NULL";

    public static async Task EachCommittedOrderIsShippedOnceDespiteKills(Stage stage)
    {
        await stage.SsBrokerAsync("setup", "run", Path.GetFullPath("samples/dotnet_shop/tables.sql"));
        string[] urls = [stage.ReserveUrl(), stage.ReserveUrl()];
        List<Child> allShops = [];
        async Task<Child> StartShopAsync(string url)
        {
            var shop = stage.Start("dotnet", Path.GetFullPath("target/dotnet-build/bin/Shop/release/Shop.dll"), "--urls", url);
            await shop.LineWithAsync("Now listening");
            allShops.Add(shop);
            return shop;
        }
        // The default backoff would only make the test longer.
        Task<Child> StartActivatorAsync(string url) => stage.StartActivatorAsync(url, "retry = \"1s\"\nattempts = 1000\n");
        Child[] shops = [await StartShopAsync(urls[0]), await StartShopAsync(urls[1])];
        Child[] activators = [await StartActivatorAsync(urls[0]), await StartActivatorAsync(urls[1])];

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

        // Each of the four processes is killed once, while orders arrive and jobs run.
        for (var round = 0; round < 4; round++)
        {
            var (replica, shipped) = (round % 2, await CountAsync("dbo.Shipments"));
            var ordering = PlaceOrdersAsync(Orders / 4);
            await Until(async () => ordering.IsFaulted || await CountAsync("dbo.Shipments") >= shipped + 50);
            var victims = round < 2 ? activators : shops;
            victims[replica].Dispose();
            victims[replica] = await (round < 2 ? StartActivatorAsync(urls[replica]) : StartShopAsync(urls[replica]));
            await ordering;
        }
        // A job is in neither place while it moves from the queue to the table, so the shipments are counted too.
        await Until(async () => await CountAsync("dbo.Shipments") >= await CountAsync("dbo.Orders") || await CountAsync("ssbroker.dead_letters") > 0);
        await Until(async () => await CountAsync("dbo.shop_queue") + await CountAsync("ssbroker.work_items") == 0);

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
