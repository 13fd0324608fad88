using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Timeouts;

namespace SsBroker;

/// <summary>
/// An application's fallback policy and default timeout are meant for its visitors. A job endpoint is exempt, because the
/// activator has a signature and a timeout of its own.
/// </summary>
internal static class Exemptions
{
    private static readonly AllowAnonymousAttribute Anonymous = new();
    private static readonly DisableRequestTimeoutAttribute NoTimeout = new();

    public static void Apply(EndpointBuilder endpoint)
    {
        endpoint.Metadata.Add(Anonymous);
        endpoint.Metadata.Add(NoTimeout);
        Review(endpoint);
    }

    /// <summary>Removes an exemption that would override a policy of the endpoint or its group.</summary>
    public static void Review(EndpointBuilder endpoint)
    {
        Remove(endpoint.Metadata, Anonymous, it => it is IAuthorizeData or AuthorizationPolicy or IAuthorizationRequirementData);
        Remove(endpoint.Metadata, NoTimeout, it => it is RequestTimeoutAttribute or RequestTimeoutPolicy);
    }

    private static void Remove(IList<object> metadata, Attribute exemption, Func<object, bool> isPolicy)
    {
        // Attributes compare by value, and the user's own must stay.
        var index = metadata.ToList().FindIndex(it => ReferenceEquals(it, exemption));
        if (index >= 0 && metadata.Any(isPolicy))
        {
            metadata.RemoveAt(index);
        }
    }
}
