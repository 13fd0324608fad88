namespace SsBroker.Tests;

internal static class Check
{
    /// <summary>The one deadline of all waits. It only ends a test that would hang.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(10);

    public static void Equal<T>(T expected, T actual)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, actual))
        {
            throw new InvalidOperationException($"expected {expected}, but got {actual}");
        }
    }

    public static void Contains(string part, string? text)
    {
        if (text?.Contains(part, StringComparison.Ordinal) != true)
        {
            throw new InvalidOperationException($"expected \"{part}\" in: {text}");
        }
    }

    public static async Task<T> Throws<T>(string part, Func<Task> action)
        where T : Exception
    {
        try
        {
            await action();
        }
        catch (T error)
        {
            Contains(part, error.Message);
            return error;
        }
        throw new InvalidOperationException($"expected a {typeof(T).Name} with \"{part}\"");
    }

    public static Task<T> Throws<T>(string part, Func<object> action)
        where T : Exception => Throws<T>(part, () => (Task)Task.FromResult(action()));

    public static async Task Until(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(Deadline);
        while (!await condition())
        {
            await Task.Delay(200, deadline.Token);
        }
    }
}
