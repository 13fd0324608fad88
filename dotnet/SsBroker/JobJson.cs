using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace SsBroker;

/// <summary>A job as JSON: an object whose property <c>type</c> names its kind.</summary>
internal static class JobJson
{
    private const string KindProperty = "type";

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        // Operators search for jobs by their text, and the JSON is never part of a web page.
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        IncludeFields = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { RequireParameters } },
    };

    /// <summary>Returns the kind of a class, or throws if the class cannot be a job.</summary>
    public static string KindOf(Type type)
    {
        var contract = Options.GetTypeInfo(type);
        var kind = type.GetCustomAttribute<JobTypeAttribute>() is { } attribute ? attribute.Name : type.Name;
        var problem =
            type.IsGenericType || type.IsAbstract || type == typeof(object) || contract.Kind != JsonTypeInfoKind.Object
                ? "use a record or class that is not anonymous, generic, abstract or a collection"
            : contract.Properties.Any(it => KindProperty.Equals(it.Name, StringComparison.OrdinalIgnoreCase))
                ? $"the JSON property \"{KindProperty}\" is reserved for the kind of job, so rename yours"
            : string.IsNullOrWhiteSpace(kind) ? "the name in its [JobType] is empty"
            : null;
        return problem is null ? kind : throw new ArgumentException($"{type} cannot be a job: {problem}.");
    }

    /// <summary>Returns the kind of a received job, or null if it names none.</summary>
    public static string? KindOf(JsonElement json) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(KindProperty, out var kind)
            && kind.ValueKind == JsonValueKind.String ? kind.GetString() : null;

    public static string Write(object job)
    {
        ArgumentNullException.ThrowIfNull(job);
        var kind = KindOf(job.GetType());
        var json = JsonSerializer.SerializeToNode(job, job.GetType(), Options)!.AsObject();
        // A job that was received with [JsonExtensionData] already has the property.
        json.Remove(KindProperty);
        json.Insert(0, KindProperty, kind);
        return json.ToJsonString(Options);
    }

    public static object? Read(JsonElement json, Type type) => json.Deserialize(type, Options);

    /// <summary>Makes a missing value an error, unless its constructor parameter is nullable or has a default.</summary>
    private static void RequireParameters(JsonTypeInfo contract)
    {
        foreach (var property in contract.Properties)
        {
            // A property with [JsonIgnore] has no getter, and is never in the JSON.
            property.IsRequired |= property.Get is not null
                && property.AssociatedParameter is { IsMemberInitializer: false, IsNullable: false, HasDefaultValue: false };
        }
    }
}
