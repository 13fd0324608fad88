using System.Diagnostics;
using System.Text;

namespace SsBroker;

/// <summary>Writes the envelope that docs/reference/message-text.md describes.</summary>
internal static class Envelope
{
    private static ReadOnlySpan<byte> MagicAndVersion => [0x89, 0x53, 0x53, 0x42, 0x45, 0x0D, 0x0A, 0x1A, 1, 0];

    public static byte[] Wrap(string json, Guid id, Activity? activity)
    {
        List<(string Name, string Value)> headers = [("message-id", id.ToString()), ("content-type", "application/json; charset=utf-8")];
        if (activity is { IdFormat: ActivityIdFormat.W3C, Id: { } parent })
        {
            headers.Add(("traceparent", parent));
            if (activity.TraceStateString is { Length: > 0 } state)
            {
                headers.Add(("tracestate", state));
            }
        }
        var utf8 = Encoding.UTF8;
        var encoded = headers.ConvertAll(it => (Name: utf8.GetBytes(it.Name), Value: utf8.GetBytes(it.Value)));
        var body = utf8.GetBytes(json);

        // BinaryWriter is little-endian on every platform.
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(MagicAndVersion);
        writer.Write((ushort)encoded.Count);
        writer.Write((uint)encoded.Sum(it => sizeof(ushort) + it.Name.Length + sizeof(uint) + it.Value.Length));
        writer.Write((ulong)body.Length);
        foreach (var (name, value) in encoded)
        {
            writer.Write((ushort)name.Length);
            writer.Write(name);
            writer.Write((uint)value.Length);
            writer.Write(value);
        }
        writer.Write(body);
        return bytes.ToArray();
    }
}
