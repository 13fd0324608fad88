// A shop whose jobs commit with its rows. README.md shows how to run it.
using System.Net.Mail;
using Shop;
using SsBroker;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddScoped(_ => new SqlConnection(builder.Configuration["SSBROKER_CONNECTION"]));
builder.Services.AddSingleton<PostOffice>();
// An endpoint is closed unless it says otherwise. MapJobs needs no exception, because it checks the activator's signature.
builder.Services.AddAuthorizationBuilder().AddFallbackPolicy("staff", policy => policy.RequireAuthenticatedUser());
var app = builder.Build();
var jobs = new Destination("shop");
var visitors = app.MapGroup("").AllowAnonymous();

// This page also answers a job with a wrong path. With `success = [204]`, the activator keeps that job.
visitors.MapFallback(() => Results.Content("<!doctype html><title>Shop</title><h1>Teapots</h1>", "text/html"));

// Each change of a basket moves its reminder, and an order removes it.
visitors.MapPost("/baskets", (Order basket, SqlConnection database) => database.ScheduleAsync(
    jobs, $"basket of {basket.Address}", new Mail(basket.Address, $"Your {basket.Item} is waiting."), Schedule.After(TimeSpan.FromHours(1))));

visitors.MapPost("/orders", async (Order order, SqlConnection database) =>
{
    var id = Guid.NewGuid();
    await database.OpenAsync();
    await using var transaction = database.BeginTransaction();
    await Execute(transaction, "INSERT INTO dbo.Orders (id, address, item) VALUES (@p0, @p1, @p2)", id, order.Address, order.Item);
    await transaction.UnscheduleAsync(jobs, $"basket of {order.Address}");
    await transaction.SendAsync(jobs, new ShipOrder(id));
    await transaction.SendAsync(jobs, new Mail(order.Address, $"How do you like your {order.Item}?"), delay: TimeSpan.FromDays(7));
    if (await Execute(transaction, "UPDATE dbo.Stock SET quantity -= 1 WHERE item = @p0 AND quantity > 0", order.Item) == 0)
    {
        // The rollback takes back the order and its jobs.
        return Results.Conflict("sold out");
    }
    await transaction.CommitAsync();
    return Results.Ok(id);
});

app.MapJobs("/jobs", options => options.Queue = "dbo.shop_queue")
    .On(async (ShipOrder job, JobContext context, SqlConnection database, PostOffice post, CancellationToken cancellation) =>
    {
        await database.OpenAsync(cancellation);
        await using var transaction = database.BeginTransaction();
        if (await context.TryRecordAsync(transaction, cancellation))
        {
            await Execute(transaction, "INSERT INTO dbo.Shipments (order_id) VALUES (@p0)", job.OrderId);
        }
        else
        {
            Console.WriteLine($"order {job.OrderId} already has its shipment in attempt {context.Attempt}");
        }
        await transaction.CommitAsync(cancellation);
        // An effect outside the database can happen again, so it gets the job's id as its idempotency key.
        await post.BookParcelAsync(context.Id, cancellation);
    })
    .On((Mail mail, PostOffice post) =>
    {
        if (!MailAddress.TryCreate(mail.Address, out _))
        {
            throw new RejectJobException($"\"{mail.Address}\" is not a mail address");
        }
        if (post.IsClosed)
        {
            throw new PostponeJobException(TimeSpan.FromMinutes(1));
        }
        Console.WriteLine($"mail to {mail.Address}: {mail.Text}");
    });

// Every replica may do this at every start.
await using (var database = new SqlConnection(app.Configuration["SSBROKER_CONNECTION"]))
{
    await database.ScheduleAsync(jobs, "stock", new Mail("owner@example.com", "Count the stock."), Schedule.Cron("0 8 * * MON", "Europe/Berlin"));
}
await app.RunAsync();

static async Task<int> Execute(SqlTransaction transaction, string sql, params object[] values)
{
    await using var command = new SqlCommand(sql, transaction.Connection, transaction);
    command.Parameters.AddRange([.. values.Select((value, index) => new SqlParameter($"@p{index}", value))]);
    return await command.ExecuteNonQueryAsync();
}

namespace Shop
{
    internal sealed record Order(string Address, string Item);

    internal sealed record ShipOrder(Guid OrderId);

    internal sealed record Mail(string Address, string Text);

    /// <summary>Stands for another company's service, which fails at times.</summary>
    internal sealed class PostOffice(IConfiguration configuration)
    {
        public bool IsClosed => configuration.GetValue<bool>("PostOffice:IsClosed");

        public async Task BookParcelAsync(Guid key, CancellationToken cancellation)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), cancellation);
            if (Random.Shared.NextDouble() < configuration.GetValue("PostOffice:FailureRate", 0.1))
            {
                throw new HttpRequestException($"the post office did not book the parcel {key}");
            }
        }
    }
}
