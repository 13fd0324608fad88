using System.Reflection;
using System.Runtime.CompilerServices;
#if !NET9_0_OR_GREATER
using System.Text.Json;
#endif
using System.Text.Json.Serialization.Metadata;

namespace SsBroker;

/// <summary>Makes a missing value an error, unless its constructor parameter is nullable or has a default.</summary>
internal static class RequiredValues
{
    public static void Enforce(JsonTypeInfo contract)
    {
        var uncalled = UncalledConstructor(contract);
        // A property with [JsonIgnore] has no getter, and is never in the JSON.
        foreach (var property in contract.Properties.Where(it => it.Get is not null))
        {
#if NET9_0_OR_GREATER
            property.IsRequired |= property.AssociatedParameter is { IsMemberInitializer: false, IsNullable: false, HasDefaultValue: false };
#else
            EnforceAnnotations(contract, property);
#endif
            // A sender leaves out the value of a member with a condition, and that means zero or null.
            if (property is { Set: { } set, ShouldSerialize: null } && Members.ParameterOf(property, uncalled) is { } parameter)
            {
                property.IsRequired |= !parameter.HasDefaultValue && IsNotNullable(parameter, new());
                ApplyDefault(contract, parameter, set);
            }
        }
    }

    /// <summary>
    /// Returns the only constructor of a struct, or the primary one of a record struct. System.Text.Json does not call it
    /// without [JsonConstructor], and so ignores its parameters and their defaults.
    /// </summary>
    private static ConstructorInfo? UncalledConstructor(JsonTypeInfo contract)
    {
        var type = contract.Type;
        if (!type.IsValueType || contract.CreateObject is null)
        {
            return null;
        }
        if (type.GetConstructors() is [var only])
        {
            return only;
        }
        var deconstruct = type.GetMethods().FirstOrDefault(it => it.Name == "Deconstruct" && it.IsDefined(typeof(CompilerGeneratedAttribute)));
        return deconstruct is null ? null : type.GetConstructor([.. deconstruct.GetParameters().Select(it => it.ParameterType.GetElementType()!)]);
    }

    /// <summary>Gives a new struct the parameter's default, which a value in the JSON then replaces.</summary>
    private static void ApplyDefault(JsonTypeInfo contract, ParameterInfo parameter, Action<object, object?> set)
    {
        if (parameter is not { HasDefaultValue: true, DefaultValue: { } value })
        {
            return;
        }
        // Reflection returns the default of a nullable enum as a number.
        if (Nullable.GetUnderlyingType(parameter.ParameterType) is { IsEnum: true } enumType)
        {
            value = Enum.ToObject(enumType, value);
        }

        var create = contract.CreateObject!;
        contract.CreateObject = () =>
        {
            var created = create();
            set(created, value);
            return created;
        };
    }

#if !NET9_0_OR_GREATER
    /// <summary>Also does the work of <c>RespectNullableAnnotations</c>, which .NET 8 lacks.</summary>
    private static void EnforceAnnotations(JsonTypeInfo contract, JsonPropertyInfo property)
    {
        var context = new NullabilityInfoContext();
        var member = Members.Of(property);
        var annotation = member is FieldInfo field ? context.Create(field) : context.Create((PropertyInfo)member);
        var get = property.Get!;
        object NotNull(object? value) => value
            ?? throw new JsonException($"{contract.Type}.{member.Name} is not nullable, but \"{property.Name}\" is null or missing.");

        // A null that is left out of the JSON is no error.
        var mayBeOmitted = property.ShouldSerialize is not null || property.IsExtensionData;
        if (annotation.ReadState == NullabilityState.NotNull && !mayBeOmitted)
        {
            property.Get = owner => NotNull(get(owner));
        }
        if (annotation.WriteState == NullabilityState.NotNull && property.Set is { } set)
        {
            property.Set = (owner, value) => set(owner, NotNull(value));
        }
        if (new Members(contract).ParameterOf(property) is { } parameter && IsNotNullable(parameter, context))
        {
            property.IsRequired |= !parameter.HasDefaultValue;
            if (parameter is not { HasDefaultValue: true, DefaultValue: null })
            {
                contract.OnDeserialized += owner => NotNull(get(owner));
            }
        }
    }
#endif

    private static bool IsNotNullable(ParameterInfo parameter, NullabilityInfoContext context)
    {
        if (!parameter.ParameterType.IsValueType && parameter.Member.DeclaringType is { IsGenericType: true } generic)
        {
            // .NET 8 reports the parameter `T value` as not nullable, although T can be `string?`.
            var declared = (MethodBase)generic.GetGenericTypeDefinition().GetMemberWithSameMetadataDefinitionAs(parameter.Member);
            if (declared.GetParameters()[parameter.Position].ParameterType.IsGenericParameter)
            {
                return false;
            }
        }
        return context.Create(parameter).WriteState == NullabilityState.NotNull;
    }
}
