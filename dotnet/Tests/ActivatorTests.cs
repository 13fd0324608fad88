using System.Collections.Concurrent;
using System.Diagnostics;

namespace SsBroker.Tests;

/// <summary>Jobs that travel through the emulator and a real activator.</summary>
internal static class ActivatorTests
{
    public static async Task TheActivatorFollowsEachOutcome(Stage stage)
    {
        ConcurrentQueue<(string Address, Guid Id, int Attempt, string? Trace)> calls = [];
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome job, JobContext context) =>
        {
            calls.Enqueue((job.Address, context.Id, context.Attempt, Activity.Current?.ParentId));
            switch (job.Address)
            {
                case "reject":
                    throw new RejectJobException("no such customer");
                case "postpone":
                    throw new PostponeJobException(TimeSpan.FromDays(366));
                case "fail" when context.Attempt == 1:
                    throw new TimeoutException();
            }
        }));
        await using var connection = await stage.ConnectAsync();
        await connection.SendAsync(Stage.Jobs, new Welcome(new string('x', 5 << 20)));
        await connection.SendAsync(Stage.Jobs, new Invoice(7, null));
        await stage.SsBrokerAsync("send", Stage.Jobs.From, Stage.Jobs.To, "hello");
        await stage.SsBrokerAsync("send", Stage.Jobs.From, Stage.Jobs.To, """{"type":"Welcome","address":"Köln"}""");
        using var activity = new Activity("order").Start();
        foreach (var address in new[] { "reject", "postpone", "fail" })
        {
            await connection.SendAsync(Stage.Jobs, new Welcome(address));
        }

        using var activator = await stage.StartActivatorAsync(site.Url);
        // Only the postponed job and the unknown kind stay.
        await Until(async () => await stage.SqlAsync("""
            SELECT CONCAT((SELECT COUNT(*) FROM dbo.shop_queue), ' ', (SELECT COUNT(*) FROM ssbroker.dead_letters), ' ', COUNT(*), ' ',
                SUM(IIF(due > DATEADD(day, 365, SYSUTCDATETIME()), 1, 0)), ' ', SUM(IIF(attempts >= 2, 1, 0))) FROM ssbroker.work_items
            """) == "0 3 2 1 1");
        var letters = await stage.SsBrokerAsync("dlq", "list", "--json");
        Array.ForEach(["no such customer", "not valid JSON", "MaxBodySize"], reason => Contains(reason, letters));
        Equal("Köln 1|fail 1|fail 2|postpone 1|reject 1", string.Join('|', calls.Select(it => $"{it.Address} {it.Attempt}").Distinct().Order(StringComparer.Ordinal)));
        Equal(activity.Id, calls.Where(it => it.Address == "fail").Select(it => (it.Id, it.Trace)).Distinct().Single().Trace);
        await stage.SqlAsync("DELETE FROM ssbroker.work_items");
    }

    public static async Task AJobThatOutlastsSeveralTimeoutsRunsOnce(Stage stage)
    {
        var calls = 0;
        var finish = new TaskCompletionSource();
        await using var site = await Site.StartAsync(jobs => jobs.On(async (Welcome _) =>
        {
            Interlocked.Increment(ref calls);
            await finish.Task;
        }));
        await using var connection = await stage.ConnectAsync();
        await connection.SendAsync(Stage.Jobs, new Welcome("export"));
        using (await stage.StartActivatorAsync(site.Url, "retry = \"100ms\"\n", timeout: "1s"))
        {
            await Until(async () => calls > 0 && await stage.SqlAsync("SELECT COUNT(*) FROM ssbroker.work_items WHERE attempts >= 3") == "1");
            Equal(1, calls);
            finish.SetResult();
            await Until(async () => await stage.SqlAsync("SELECT COUNT(*) FROM ssbroker.work_items") == "0");
        }
    }

    public static async Task AShutdownCostsNoAttempt(Stage stage)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var old = await Site.StartAsync(jobs => jobs.On((Welcome _, CancellationToken token) =>
        {
            started.SetResult();
            return Task.Delay(Timeout.Infinite, token);
        }));
        await using var next = await Site.StartAsync(jobs => jobs.On((Welcome _) => { }));
        await using var proxy = await Proxy.StartAsync(old.Url);
        await using var connection = await stage.ConnectAsync();
        await connection.SendAsync(Stage.Jobs, new Welcome("ann"));
        using var activator = await stage.StartActivatorAsync(proxy.Url, "attempts = 1\n");
        await started.Task.WaitAsync(Deadline);
        proxy.Target = next.Url;
        await old.App.StopAsync();
        await Until(async () => await stage.SqlAsync("SELECT COUNT(*) FROM ssbroker.work_items") == "0");
        Equal((1, 1), (proxy.JobsWith(503), proxy.JobsWith(204)));
    }

    public static async Task PythonReadsAJobFromCSharpAndTheReverse(Stage stage)
    {
        var received = new TaskCompletionSource<Welcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome job) => { received.TrySetResult(job); }));
        await stage.SqlAsync("CREATE QUEUE dbo.python; CREATE SERVICE [//python] ON QUEUE dbo.python ([DEFAULT])");
        await using var connection = await stage.ConnectAsync();
        // The reply arrives on the queue of the sending service, whose jobs go to the site.
        await connection.SendAsync(new(from: Stage.Jobs.To, to: "//python"), new Welcome("Köln"));
        using var activator = await stage.StartActivatorAsync(site.Url, $$"""
            [[app]]
            name = "python"
            on = { database = "Shop", schema = "dbo", queue = "python" }
            kind = "feed"
            jobs = true
            command = "python3"
            args = ['{{Path.GetFullPath("dotnet/Tests/test_handler.py")}}']
            """);
        var job = await received.Task.WaitAsync(Deadline);
        Equal(("KÖLN", true), (job.Address, Guid.TryParse(job.Note, out _)));
    }
}
