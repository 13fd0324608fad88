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

    /// <summary>Returns a function that makes a collection like its first argument with the items of the second, or returns null if it cannot.</summary>
    public static Func<object?, object?, object?> Replacer(Type item) =>
        typeof(Items).GetMethod(nameof(Replace), BindingFlags.Static | BindingFlags.NonPublic)!
            .MakeGenericMethod(item).CreateDelegate<Func<object?, object?, object?>>();

    private static object? Replace<T>(object? collection, object? received)
    {
        if (collection is not ICollection<T> { IsReadOnly: false } initial || received is not IEnumerable<T> items)
        {
            return null;
        }
        // The initial collection can be a static one, which other jobs share. One that needs arguments belongs to its owner.
        var target = (ICollection<T>?)NewLike(initial) ?? initial;
        target.Clear();
        foreach (var item in items)
        {
            target.Add(item);
        }
        return target;
    }

    /// <summary>Creates a collection with the same type and comparer. Returns null if its constructors need other arguments.</summary>
    private static object? NewLike(object collection)
    {
        var type = collection.GetType();
        return type.GetProperty("Comparer") is { } comparer && type.GetConstructor([comparer.PropertyType]) is { } withComparer
            ? withComparer.Invoke([comparer.GetValue(collection)])
            : type.GetConstructor(Type.EmptyTypes)?.Invoke(null);
    }
}
