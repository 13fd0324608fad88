using System.Collections.Immutable;

namespace SsBroker;

/// <summary>The classes that have a handler in this process. Sending has no services, so the list is static.</summary>
internal static class HandledKinds
{
    private static ImmutableList<(string Kind, Type Class)> handled = [];

    /// <summary>Lists a class until its application has stopped.</summary>
    public static void Add(string kind, Type type, CancellationToken stopped)
    {
        ImmutableInterlocked.Update(ref handled, list => list.Add((kind, type)));
        stopped.Register(() => ImmutableInterlocked.Update(ref handled, list => list.Remove((kind, type))));
    }

    /// <summary>Throws if only its name would lead a class to the handler of another class.</summary>
    public static void CheckSending(string kind, Type type)
    {
        var owners = handled.Where(it => it.Kind == kind).Select(it => it.Class).ToList();
        if (owners is [var owner, ..] && !owners.Contains(type) && !type.IsDefined(typeof(JobTypeAttribute), inherit: false))
        {
            throw new ArgumentException(
                $"{type} cannot be sent, because its kind \"{kind}\" belongs to the handler of {owner}. "
                + $"Give it another kind with [JobType], or [JobType(\"{kind}\")] to share this one.");
        }
    }
}
