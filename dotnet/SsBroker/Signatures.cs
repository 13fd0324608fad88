using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace SsBroker;

/// <summary>Checks the signatures of Standard Webhooks. Pure: the time is passed in.</summary>
internal sealed class Signatures(JobOptions options)
{
    private const int ToleranceSeconds = 300;

    private readonly byte[][] keys = string.IsNullOrWhiteSpace(options.SecondSecret)
        ? [Key(nameof(options.Secret), options.Secret)]
        : [Key(nameof(options.Secret), options.Secret), Key(nameof(options.SecondSecret), options.SecondSecret)];

    /// <summary>Returns why a request is not from the activator, or null if it is.</summary>
    public string? Problem(IHeaderDictionary headers, ReadOnlySpan<byte> body, DateTimeOffset now)
    {
        if (headers["webhook-id"] is not [{ Length: > 0 } id] || headers["webhook-timestamp"] is not [{ } timestamp]
            || headers["webhook-signature"] is not [{ } signatures])
        {
            return "the request is not signed; set http.secret in the activator's configuration";
        }
        var isSigned = false;
        foreach (var key in keys)
        {
            using var hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key);
            hmac.AppendData(Encoding.UTF8.GetBytes($"{id}.{timestamp}."));
            hmac.AppendData(body);
            var expected = Encoding.UTF8.GetBytes($"v1,{Convert.ToBase64String(hmac.GetHashAndReset())}");
            foreach (var signature in signatures.Split(' '))
            {
                isSigned |= CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(signature), expected);
            }
        }
        if (!isSigned)
        {
            return "the signature is not valid; give the activator and the endpoint the same secret";
        }
        var isRecent = long.TryParse(timestamp, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            && Math.Abs(seconds - now.ToUnixTimeSeconds()) <= ToleranceSeconds;
        return isRecent ? null : $"the signature's time is more than {ToleranceSeconds} seconds from the endpoint's; check both clocks";
    }

    /// <summary>Reads a secret as the activator does, for which the prefix and the padding are optional.</summary>
    private static byte[] Key(string option, string? secret)
    {
        const string Prefix = "whsec_";
        var text = secret?.Trim() ?? "";
        text = text.StartsWith(Prefix, StringComparison.Ordinal) ? text[Prefix.Length..] : text;
        text = text.PadRight((text.Length + 3) / 4 * 4, '=');
        var key = new byte[text.Length];
        return Convert.TryFromBase64String(text, key, out var length) && length > 0
            ? key[..length]
            : throw new InvalidOperationException(
                $"Set SsBroker:{option} to the activator's secret, which is whsec_ followed by base64. "
                + "`ssbroker init` writes it to the file webhook.secret.");
    }
}
