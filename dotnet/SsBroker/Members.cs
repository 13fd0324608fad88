using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace SsBroker;

/// <summary>How the members of one class get their values back. By itself, System.Text.Json ignores those without a public setter.</summary>
internal sealed class Members(JsonTypeInfo contract)
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>The constructor that System.Text.Json calls, which .NET 8 does not reveal. A struct needs none.</summary>
    public ConstructorInfo? Constructor { get; } =
        contract.Type.GetConstructors(Instance).FirstOrDefault(it => it.IsDefined(typeof(JsonConstructorAttribute)))
        ?? contract.Type.GetConstructor(Type.EmptyTypes)
        ?? (!contract.Type.IsValueType && contract.Type.GetConstructors() is [var only] ? only : null);

    public static MemberInfo Of(JsonPropertyInfo property) => (MemberInfo)property.AttributeProvider!;

    public static ParameterInfo? ParameterOf(JsonPropertyInfo property, ConstructorInfo? constructor) => constructor?.GetParameters().FirstOrDefault(
        it => it.ParameterType == property.PropertyType && Of(property).Name.Equals(it.Name, StringComparison.OrdinalIgnoreCase));

    public ParameterInfo? ParameterOf(JsonPropertyInfo property) => ParameterOf(property, Constructor);

    /// <summary>Gives a setter to each member whose value has a known place.</summary>
    public void AddSetters()
    {
        foreach (var property in contract.Properties.Where(LacksSetter))
        {
            property.Set = Of(property) switch
            {
                // The constructor gets the value, but only a member with a setter can be required.
                _ when ParameterOf(property) is not null => Discard,
                PropertyInfo { SetMethod: not null } member => member.SetValue,
                FieldInfo field => SetterOf(field, property),
                _ => null,
            };
        }
        // This comes second, because a getter that only reads the members above is computed.
        foreach (var property in contract.Properties.Where(LacksSetter).OrderBy(it => !Getter(it).IsPlain))
        {
            var getter = Getter(property);
            // A getter such as `ids ??= []` also keeps its value in the field.
            if (UnrestoredFields(getter) is [var field] && (getter.IsPlain || getter.Assigned.Contains(field)))
            {
                property.Set = SetterOf(field, property);
            }
        }
    }

    /// <summary>Whether a member is sent, but depends on a field that does not get its value back.</summary>
    public bool IsLost(JsonPropertyInfo property)
    {
        if (!LacksSetter(property))
        {
            return false;
        }
        // A field that the getter assigns is its cache.
        var getter = Getter(property);
        return UnrestoredFields(getter).Except(getter.Assigned).Any(field => !FollowsFromConstructor(field));
    }

    public bool IsStored(JsonPropertyInfo property) => property is { Get: not null, Set: not null } || IsLost(property);

    /// <summary>The auto-properties whose value no sent member restores, except those that are ignored on purpose.</summary>
    public IEnumerable<PropertyInfo> UnsentAutoProperties()
    {
        var sent = contract.Properties.Where(it => it.Get is not null).ToList();
        var restored = sent.SelectMany(FieldsOf).Select(it => it.Name).Concat(sent.Select(it => BackingFieldOf(Of(it)))).ToHashSet();
        // Only its own class reveals a private member.
        for (var type = contract.Type; type is not null && type.Namespace?.Split('.')[0] != "System"; type = type.BaseType)
        {
            foreach (var property in type.GetProperties(Instance | BindingFlags.DeclaredOnly))
            {
                if (type.GetField(BackingFieldOf(property), Instance) is { } field && !restored.Contains(field.Name)
                    && !property.IsDefined(typeof(JsonIgnoreAttribute)) && (property.CanWrite || !FollowsFromConstructor(field)))
                {
                    yield return property;
                }
            }
        }
    }

    /// <summary>Whether the class has no JSON property at all, but a field that is not ignored on purpose.</summary>
    public bool HasOnlyHiddenState()
    {
        if (contract.Properties.Count > 0)
        {
            return false;
        }
        for (var type = contract.Type; type is not null; type = type.BaseType)
        {
            var ignored = type.GetProperties(Instance).Where(it => it.IsDefined(typeof(JsonIgnoreAttribute))).Select(BackingFieldOf).ToHashSet();
            if (type.GetFields(Instance | BindingFlags.DeclaredOnly).Any(it => !it.IsDefined(typeof(JsonIgnoreAttribute)) && !ignored.Contains(it.Name)))
            {
                return true;
            }
        }
        return false;
    }

    private static string BackingFieldOf(MemberInfo property) => $"<{property.Name}>k__BackingField";

    private static void Discard(object owner, object? value)
    {
    }

    private static bool LacksSetter(JsonPropertyInfo property) => property is { Get: not null, Set: null } && !IsIgnored(property);

    // .NET 8 has no name for the second condition.
    private static bool IsIgnored(JsonPropertyInfo property) =>
        Of(property).GetCustomAttribute<JsonIgnoreAttribute>()?.Condition.ToString() is "Always" or "WhenReading";

    /// <summary>Returns null if the field cannot hold the member's value.</summary>
    private static Action<object, object?>? SetterOf(FieldInfo field, JsonPropertyInfo property)
    {
        if (Items.TypeIn(property.PropertyType) is not { } item || item != Items.TypeIn(field.FieldType))
        {
            return field.FieldType.IsAssignableFrom(property.PropertyType) ? field.SetValue : null;
        }
        var replace = Items.Replacer(item);
        return (owner, value) =>
        {
            value = replace(field.GetValue(owner), value) ?? value;
            var fits = value is null || field.FieldType.IsInstanceOfType(value);
            field.SetValue(owner, fits ? value : JsonSerializer.SerializeToElement(value, property.Options).Deserialize(field.FieldType, property.Options));
        };
    }

    private FieldUse Getter(JsonPropertyInfo property) => new(contract.Type, (Of(property) as PropertyInfo)?.GetMethod);

    /// <summary>Returns the getter's fields, except those of members that have a setter or are ignored on purpose.</summary>
    private List<FieldInfo> UnrestoredFields(FieldUse getter) =>
        [.. getter.Used.Except(contract.Properties.Where(it => !LacksSetter(it)).SelectMany(FieldsOf))];

    private IEnumerable<FieldInfo> FieldsOf(JsonPropertyInfo property) => Of(property) switch
    {
        FieldInfo field => [field],
        PropertyInfo { SetMethod: { } setter } => Getter(property).Used.Union(new FieldUse(contract.Type, setter).Assigned),
        // To ignore `Count => ids.Count` is not to ignore `Ids => ids`.
        _ when IsIgnored(property) => Getter(property).Used.Where(field => field.Name == BackingFieldOf(Of(property))),
        _ => Getter(property).Used,
    };

    /// <summary>Whether a field cannot change after the constructor, and the receiver calls the same constructor as the sender.</summary>
    private bool FollowsFromConstructor(FieldInfo field)
    {
        var isLazy = field.FieldType.IsGenericType && field.FieldType.GetGenericTypeDefinition() == typeof(Lazy<>);
        var type = isLazy ? field.FieldType.GenericTypeArguments[0] : field.FieldType;
        var isCapturedParameter = field.Name.EndsWith(">P", StringComparison.Ordinal);
        // A constructor usually takes a new id or the current time, which differ at the receiver.
        var isRepeatable = (type.IsValueType || type == typeof(string))
            && (isCapturedParameter || (type != typeof(Guid) && type != typeof(DateTime) && type != typeof(DateTimeOffset)));
        bool CopiesRecord(ConstructorInfo other) => other.GetParameters() is [var only] && only.ParameterType == contract.Type;
        return (field.IsInitOnly || isCapturedParameter) && isRepeatable
            && contract.Type.GetConstructors(Instance).All(it => it == Constructor || CopiesRecord(it));
    }
}
