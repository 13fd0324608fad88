using System.Reflection;
using System.Text.Json.Nodes;

namespace SsBroker;

/// <summary>The items of a collection whose type is known only at run time. Those of a dictionary are its pairs.</summary>
internal static class Items
{
    /// <summary>Returns the type of the items, or null if this is not a generic collection. Text and JSON are single values.</summary>
    public static Type? TypeIn(Type collection) => collection == typeof(string) || collection.IsSubclassOf(typeof(JsonNode))
        ? null
        : collection.GetInterfaces().Prepend(collection)
            .FirstOrDefault(it => it.IsGenericType && it.GetGenericTypeDefinition() == typeof(IEnumerable<>))?.GenericTypeArguments[0];

    /// <summary>Returns a function that gives its first argument the items of the second, or returns false if it cannot.</summary>
    public static Func<object?, object?, bool> Replacer(Type item) =>
        typeof(Items).GetMethod(nameof(TryReplace), BindingFlags.Static | BindingFlags.NonPublic)!
            .MakeGenericMethod(item).CreateDelegate<Func<object?, object?, bool>>();

    private static bool TryReplace<T>(object? collection, object? received)
    {
        if (collection is not ICollection<T> { IsReadOnly: false } target || received is not IEnumerable<T> items)
        {
            return false;
        }
        // Unchanged default items can be in a static collection, which other threads are reading.
        if (!target.SequenceEqual(items))
        {
            target.Clear();
            foreach (var item in items)
            {
                target.Add(item);
            }
        }
        return true;
    }
}
