using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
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
#if NET9_0_OR_GREATER
        RespectNullableAnnotations = true,
#endif
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { Adjust } },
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
    /// <remarks>The event of a watch has the kind <c>schema.table</c>. No class has such a name, so only a [JobType] gets the event.</remarks>
    public static string? KindOf(JsonElement json)
    {
        if (Member(json, KindProperty).ValueKind != JsonValueKind.Undefined)
        {
            return Text(json, KindProperty);
        }
        var source = Member(json, "source");
        return (Text(json, "op"), Text(source, "schema"), Text(source, "table")) is (not null, { } schema, { } table) ? $"{schema}.{table}" : null;
    }

    /// <summary>Throws if a handler would not get a class as it was sent. Senders are not checked, because any program may be their reader.</summary>
    /// <returns>The auto-properties that are not sent. A class may not need them, so they deserve only a warning.</returns>
    public static IEnumerable<string> CheckReadable(Type type)
    {
        var search = new Losses(Options);
        if (search.In(type, type.Name).ToList() is [_, ..] losses)
        {
            throw new ArgumentException($"{type} cannot be a job: {string.Join(". ", losses)}.");
        }
        return search.UnsentProperties;
    }

    public static string Write(object job)
    {
        ArgumentNullException.ThrowIfNull(job);
        var kind = KindOf(job.GetType());
        HandledKinds.CheckSending(kind, job.GetType());
        var json = JsonSerializer.SerializeToNode(job, job.GetType(), Options)!.AsObject();
        // A job that was received with [JsonExtensionData] already has the property.
        json.Remove(KindProperty);
        // The kind comes first, and a node can have only one parent.
        List<KeyValuePair<string, JsonNode?>> properties = [new(KindProperty, kind), .. json];
        json.Clear();
        return new JsonObject(properties).ToJsonString(Options);
    }

    public static object? Read(JsonElement json, Type type) => json.Deserialize(type, Options);

    private static JsonElement Member(JsonElement json, string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var value) ? value : default;

    private static string? Text(JsonElement json, string name) => Member(json, name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;

    private static void Adjust(JsonTypeInfo contract)
    {
        if (contract.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(contract.Type) is null)
        {
            new Members(contract).AddSetters();
            RequiredValues.Enforce(contract);
            Losses.RejectSubclasses(contract);
            Losses.RejectHiddenState(contract);
        }
    }
}
