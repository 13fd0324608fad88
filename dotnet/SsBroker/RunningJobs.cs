using System.Security.Cryptography;
using System.Text;

namespace SsBroker;

/// <summary>The jobs that one endpoint is running, and the successes that it could not report because their request had ended.</summary>
internal sealed class RunningJobs
{
    private const int MaxUnreported = 10_000;

    // The lock on `runs` guards both. The oldest success is the first in `unreported`.
    private readonly Dictionary<string, Run> runs = [];
    private readonly LinkedList<Run> unreported = [];

    /// <summary>Runs a job, or returns the outcome of its earlier run. Null is a success.</summary>
    public async Task<Failure?> RunOnceAsync(
        string webhookId, byte[] body, Func<Task<Failure?>> handle, OuterTransactions transactions, CancellationToken aborted)
    {
        var key = Convert.ToBase64String([.. SHA256.HashData(Encoding.UTF8.GetBytes(webhookId)), .. SHA256.HashData(body)]);
        while (!aborted.IsCancellationRequested)
        {
            var own = new Run(key);
            var run = FindOrAdd(own);
            if (run == own)
            {
                return await RunAsync(own, handle, transactions, aborted).ConfigureAwait(false);
            }
            Task waiting = run.Outcome.Task.WaitAsync(aborted);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (aborted.IsCancellationRequested)
            {
                break;
            }
            // After a run that was cancelled with its own request, this request starts the job again.
            var failure = await run.Outcome.Task.ConfigureAwait(false);
            if (failure is not { IsCancellation: true })
            {
                ForgetSuccess(run);
                return failure;
            }
        }
        return Failure.Cancelled;
    }

    private Run FindOrAdd(Run run)
    {
        lock (runs)
        {
            return runs.TryAdd(run.Key, run) ? run : runs[run.Key];
        }
    }

    /// <summary>The first request stays with its handler even after an abort, because it owns the handler's scoped services.</summary>
    private async Task<Failure?> RunAsync(Run run, Func<Task<Failure?>> handle, OuterTransactions transactions, CancellationToken aborted)
    {
        var forOthers = Failure.Cancelled;
        try
        {
            var failure = await handle().ConfigureAwait(false);
            // Only this request learns whether its middleware commits, so any other has to run the job again.
            forOthers = failure is null && transactions.ArePending ? Failure.Cancelled : failure;
            return failure;
        }
        finally
        {
            End(run, isUnreportedSuccess: forOthers is null && aborted.IsCancellationRequested);
            run.Outcome.SetResult(forOthers);
        }
    }

    private void End(Run run, bool isUnreportedSuccess)
    {
        lock (runs)
        {
            if (!isUnreportedSuccess)
            {
                runs.Remove(run.Key);
                return;
            }
            run.Unreported = unreported.AddLast(run);
            if (unreported.Count > MaxUnreported)
            {
                ForgetSuccess(unreported.First!.Value);
            }
        }
    }

    private void ForgetSuccess(Run run)
    {
        lock (runs)
        {
            if (run.Unreported is { } node)
            {
                unreported.Remove(node);
                runs.Remove(run.Key);
                run.Unreported = null;
            }
        }
    }

    private sealed class Run(string key)
    {
        public string Key => key;

        public TaskCompletionSource<Failure?> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public LinkedListNode<Run>? Unreported { get; set; }
    }
}
