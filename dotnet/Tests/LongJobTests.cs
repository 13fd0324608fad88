namespace SsBroker.Tests;

/// <summary>
/// Handlers that outlive their request or their application. The tests call the endpoint without a connection, so a call
/// returns only when it waits for the handler, and the order of events is fixed.
/// </summary>
internal static class LongJobTests
{
    private const string Ann = """{"type":"Welcome","address":"ann"}""";

    public static async Task RepeatedRequestsGetTheOutcomeOfTheRunningHandler()
    {
        foreach (var (error, status) in new (Exception?, int)[] { (null, 204), (new IOException(), 500), (new RejectJobException("no"), 422) })
        {
            var calls = 0;
            var finish = new TaskCompletionSource();
            await using var site = await Site.StartAsync(jobs => jobs.On(async (Welcome _) =>
            {
                calls++;
                await finish.Task;
                await (error is null ? Task.CompletedTask : Task.FromException(error));
            }));
            using var timeout = new CancellationTokenSource();
            var first = site.CallAsync(site.Request(Ann), timeout.Token);
            var second = site.CallAsync(site.Request(Ann), timeout.Token);
            await timeout.CancelAsync();
            var third = site.CallAsync(site.Request(Ann));
            Equal(1, calls);
            Equal(500, (await second).Status);
            Equal((false, false), (first.IsCompleted, third.IsCompleted));
            finish.SetResult();
            Equal((status, 1), ((await third).Status, calls));
        }
    }

    public static async Task AnUnheardSuccessIsOnlyForTheSameSignedJobAtTheSameEndpoint()
    {
        var calls = 0;
        using var timeout = new CancellationTokenSource();
        void Handle(Welcome job)
        {
            calls++;
            timeout.Cancel();
        }
        await using var site = await Site.StartAsync(jobs => jobs.On(Handle));
        await using var other = await Site.StartAsync(jobs => jobs.On(Handle));
        await site.CallAsync(site.Request(Ann), timeout.Token);
        Equal(401, (await site.PostAsync(site.Request(Ann, Site.NewSecret()))).Status);
        await site.PostAsync(site.Request(Ann, id: "msg_2"));
        await site.PostAsync($"{Ann} ");
        await other.PostAsync(Ann);
        Equal(4, calls);
        Equal((Answer.Done, 4), (await site.PostAsync(Ann), calls));
        // A success that was reported is forgotten.
        Equal((Answer.Done, 5), (await site.PostAsync(Ann), calls));
    }

    public static async Task TheLast10000UnheardSuccessesAreKept()
    {
        Action? handle = null;
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _) => handle!()));
        for (var job = 0; job <= 10_000; job++)
        {
            using var timeout = new CancellationTokenSource();
            handle = timeout.Cancel;
            await site.CallAsync(site.Request(Ann, id: $"{job}"), timeout.Token);
        }
        handle = () => throw new IOException("ran again");
        Contains("ran again", (await site.PostAsync(site.Request(Ann, id: "0"))).Text);
        Equal(Answer.Done, await site.PostAsync(site.Request(Ann, id: "1")));
    }

    public static async Task AReturnAfterTheCancellationIsNoSuccessAndTheNextRunWaitsForIt()
    {
        var calls = 0;
        var finish = new TaskCompletionSource();
        await using var site = await Site.StartAsync(jobs => jobs.On((Welcome _, CancellationToken _) => ++calls == 1 ? finish.Task : Task.CompletedTask));
        using var timeout = new CancellationTokenSource();
        var first = site.CallAsync(site.Request(Ann), timeout.Token);
        await timeout.CancelAsync();
        var second = site.CallAsync(site.Request(Ann));
        Equal(1, calls);
        finish.SetResult();
        Equal((500, Answer.Done, 2), ((await first).Status, await second, calls));
    }

    public static async Task AShutdownPostponesTheJobsThatItCancels()
    {
        var finish = new TaskCompletionSource();
        await using var site = await Site.StartAsync(jobs => jobs.On((Invoice _) => finish.Task).On(async (Welcome job, CancellationToken token) =>
        {
            await finish.Task;
            switch (job.Address)
            {
                case "cancel":
                    token.ThrowIfCancellationRequested();
                    throw new PostponeJobException(TimeSpan.Zero);
                case "fail":
                    throw new IOException("cancelled by the user");
                case "reject":
                    throw new RejectJobException("anything went wrong");
            }
        }));
        Task<Answer> CallAsync(string address) => site.CallAsync(site.Request($$"""{"type":"Welcome","address":"{{address}}"}"""));
        Task<Answer>[] cancelled = [CallAsync("return"), CallAsync("cancel"), CallAsync("fail"), CallAsync("reject")];
        var withoutToken = site.CallAsync(site.Request("""{"type":"bill","number":7}"""));
        site.App.Lifetime.StopApplication();
        var late = site.CallAsync(site.Request("""{"type":"bill","number":8}"""));
        finish.SetResult();
        foreach (var answer in await Task.WhenAll([.. cancelled, late]))
        {
            Equal(new(503, "retry=5000ms", "the application is shutting down"), answer);
        }
        Equal(Answer.Done, await withoutToken);
    }
}
