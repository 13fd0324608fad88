using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace SsBroker;

/// <summary>Adds job endpoints to an ASP.NET Core application.</summary>
public static class JobEndpointExtensions
{
    /// <summary>Adds the endpoint to which the activator posts the jobs of a queue.</summary>
    /// <param name="endpoints">The application, or a group of its routes.</param>
    /// <param name="pattern">The path of the activator's <c>http.url</c>.</param>
    /// <param name="configure">Changes this endpoint's options, after the configuration section <c>SsBroker</c> was applied.</param>
    /// <returns>The endpoint, whose <see cref="JobEndpoint.On"/> adds the handlers.</returns>
    /// <exception cref="InvalidOperationException">The secret is missing, or an option is unknown or invalid.</exception>
    public static JobEndpoint MapJobs(
        this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string pattern, Action<JobOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        var services = endpoints.ServiceProvider;
        var options = services.GetRequiredService<IOptionsFactory<JobOptions>>().Create(Options.DefaultName);
        services.GetService<IConfiguration>()?.GetSection("SsBroker").Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
        configure?.Invoke(options);
        return new JobEndpoint(endpoints, pattern, options);
    }
}
