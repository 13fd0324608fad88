namespace SsBroker;

/// <summary>Waits for all the work that a handler has returned.</summary>
internal static class Tasks
{
    /// <summary>
    /// A <see cref="Task"/> can really be a task of further tasks, as from <c>Task.Factory.StartNew(async ..)</c> or
    /// <c>ContinueWith(async ..)</c>. It then ends when those have only begun.
    /// </summary>
    public static async Task FinishAsync(object? result)
    {
        switch (result)
        {
            case Task task:
                await task.ConfigureAwait(false);
                await FinishAsync(task.GetType().GetProperty(nameof(Task<object>.Result))?.GetValue(task)).ConfigureAwait(false);
                break;
            case Task[] tasks:
                await Task.WhenAll(tasks.Select(FinishAsync)).ConfigureAwait(false);
                break;
            case ValueType when result.GetType().GetMethod(nameof(ValueTask.AsTask), Type.EmptyTypes) is { } asTask:
                await FinishAsync(asTask.Invoke(result, null)).ConfigureAwait(false);
                break;
        }
    }
}
