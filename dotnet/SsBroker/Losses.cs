using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace SsBroker;

/// <summary>Finds the parts of a job that would not arrive as they were sent.</summary>
internal sealed class Losses(JsonSerializerOptions options)
{
    private static readonly Type[] Stacks = [typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

    private readonly HashSet<Type> visited = [];

    /// <summary>The auto-properties that are not sent, in all types that <see cref="In"/> has visited.</summary>
    public IEnumerable<string> UnsentProperties =>
        visited.Select(options.GetTypeInfo).Where(it => it.Kind == JsonTypeInfoKind.Object).SelectMany(it => new Members(it).UnsentAutoProperties())
            .Select(it => $"{it.DeclaringType!.Name}.{it.Name}").Distinct();

    /// <summary>Makes it an error to write a subclass as this class, if that leaves out stored members.</summary>
    public static void RejectSubclasses(JsonTypeInfo declared)
    {
        var omitted = new ConcurrentDictionary<Type, string?>();
        declared.OnSerializing += value =>
        {
            var actual = value.GetType();
            if (actual != declared.Type && omitted.GetOrAdd(actual, OmittedMember, declared) is { } member)
            {
                throw new ArgumentException(
                    $"The job has a {actual} in place of a {declared.Type}, so {actual.Name}.{member} would be lost. "
                    + $"Put [JsonDerivedType(typeof({actual.Name}), \"{actual.Name}\")] on {declared.Type.Name}.");
            }
        };
    }

    /// <summary>Makes it an error to write a value that would become <c>{}</c>, such as NodaTime's <c>Instant</c>.</summary>
    public static void RejectHiddenState(JsonTypeInfo contract)
    {
        if (new Members(contract).HasOnlyHiddenState())
        {
            contract.OnSerializing += _ => throw new ArgumentException(
                $"{contract.Type} has no public member, so its value would be lost. Put a [JsonConverter] on the member of the job that has "
                + "this type, or give the type a public member. If its fields need not be sent, mark them with [JsonIgnore].");
        }
    }

    /// <summary>Describes each part of a type that cannot be read back. The path is that of the member with this type.</summary>
    public IEnumerable<string> In(Type type, string path)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (!visited.Add(type))
        {
            return [];
        }
        var contract = options.GetTypeInfo(type);
        return contract.Kind switch
        {
            JsonTypeInfoKind.None => [],
            JsonTypeInfoKind.Object => InConstructor(contract, path).Concat(InMembers(contract, path)).Concat(InSubclasses(contract, path)),
            _ => InCollection(contract, path),
        };
    }

    private static string? OmittedMember(Type subclass, JsonTypeInfo declared)
    {
        var actual = declared.Options.GetTypeInfo(subclass);
        var stored = actual.Properties.Where(new Members(actual).IsStored);
        // No handler reads an abstract class as such, so it is enough that its members are written.
        var kept = declared.Type.IsAbstract ? declared.Properties : declared.Properties.Where(new Members(declared).IsStored);
        var ignored = declared.Properties.Where(it => it.Get is null);
        return stored.Select(it => Members.Of(it).Name).Except(kept.Concat(ignored).Select(it => Members.Of(it).Name)).FirstOrDefault();
    }

    private static IEnumerable<string> InConstructor(JsonTypeInfo contract, string path)
    {
        var members = new Members(contract);
        var name = contract.Type.Name;
        if (contract.Type.IsAbstract || (members.Constructor is null && !contract.Type.IsValueType))
        {
            var fix = contract.Type.IsAbstract ? "declare its subclasses with [JsonDerivedType]" : "mark a constructor with [JsonConstructor]";
            return contract.PolymorphismOptions is null ? [$"{path} cannot be read back, because no {name} can be created; {fix}"] : [];
        }
        var bound = contract.Properties.Select(it => members.ParameterOf(it)?.Position);
        return (members.Constructor?.GetParameters() ?? []).Where(it => !bound.Contains(it.Position)).Select(
            it => $"{path} cannot be read back; give {name} a public member with the name and type of its constructor parameter \"{it.Name}\"");
    }

    private IEnumerable<string> InMembers(JsonTypeInfo contract, string path)
    {
        var members = new Members(contract);
        // The members of an abstract class are checked in its subclasses, which have the constructors.
        return contract.Type.IsAbstract ? [] : contract.Properties.SelectMany(property =>
        {
            var member = $"{path}.{Members.Of(property).Name}";
            if (members.IsLost(property))
            {
                return [$"{member} depends on a field that cannot be read back; add a private setter, or [JsonIgnore] if the member is computed"];
            }
            if (property.Set is null || property.CustomConverter is not null)
            {
                return [];
            }
            var value = options.GetTypeInfo(property.PropertyType);
            var isPopulated = property.ObjectCreationHandling == JsonObjectCreationHandling.Populate && value.Kind == JsonTypeInfoKind.Object;
            return isPopulated && visited.Add(value.Type) ? InMembers(value, member) : In(value.Type, member);
        });
    }

    private IEnumerable<string> InSubclasses(JsonTypeInfo contract, string path) =>
        (contract.PolymorphismOptions?.DerivedTypes ?? []).Where(it => it.DerivedType != contract.Type).SelectMany(it => it.TypeDiscriminator is null
            ? [$"{path} cannot be read back as a {it.DerivedType.Name}; give that class a name in its [JsonDerivedType]"]
            : In(it.DerivedType, path));

    private IEnumerable<string> InCollection(JsonTypeInfo contract, string path)
    {
        var type = contract.Type;
        if (type.IsGenericType && Stacks.Contains(type.GetGenericTypeDefinition()))
        {
            return [$"{path} is a stack, which would arrive in reverse order; use a list"];
        }
        var own = type.GetProperties().FirstOrDefault(it => it.CanWrite && it.GetIndexParameters() is []
            && it.DeclaringType!.Namespace?.Split('.')[0] != "System" && !it.IsDefined(typeof(JsonIgnoreAttribute), inherit: true));
        if (own is not null)
        {
            return [$"{path}.{own.Name} would be lost, because only the items of a collection are sent; move it, or add [JsonIgnore]"];
        }
        try
        {
            JsonSerializer.Deserialize(contract.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]", contract);
        }
        catch (NotSupportedException)
        {
            return [$"{path} cannot be read back, because no {type} can be created; use a type such as List or IReadOnlyList"];
        }
        return Items.TypeIn(type) is { } item ? In(item, $"{path}[]") : [];
    }
}
