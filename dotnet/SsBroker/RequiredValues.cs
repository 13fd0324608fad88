#if !NET9_0_OR_GREATER
using System.Reflection;
using System.Text.Json;
#endif
using System.Text.Json.Serialization.Metadata;

namespace SsBroker;

/// <summary>Makes a missing value an error, unless its constructor parameter is nullable or has a default.</summary>
internal static class RequiredValues
{
    public static void Enforce(JsonTypeInfo contract)
    {
        // A property with [JsonIgnore] has no getter, and is never in the JSON.
        foreach (var property in contract.Properties.Where(it => it.Get is not null))
        {
#if NET9_0_OR_GREATER
            property.IsRequired |= property.AssociatedParameter is { IsMemberInitializer: false, IsNullable: false, HasDefaultValue: false };
#else
            EnforceAnnotations(contract, property);
#endif
        }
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
#endif
}
