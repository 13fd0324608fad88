using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace SsBroker;

/// <summary>The endpoint of one queue, with a handler for each kind of job.</summary>
public sealed class JobEndpoint : IEndpointConventionBuilder
{
    private readonly ConcurrentDictionary<string, Handler> handlers = new(StringComparer.Ordinal);
    private readonly IServiceProvider services;
    private readonly IEndpointConventionBuilder route;

    internal JobEndpoint(IEndpointRouteBuilder endpoints, string pattern, JobOptions options)
    {
        services = endpoints.ServiceProvider;
        route = endpoints.MapPost(pattern, new Dispatcher(handlers, options, services).RespondAsync);
        route.Finally(Exemptions.Apply);
        // The last conventions of a group run after those of its endpoints, and can add a policy.
        (endpoints as IEndpointConventionBuilder)?.Finally(Exemptions.Review);
    }

    /// <summary>Adds the handler of one kind of job. The job is done when the handler returns, and is retried if it throws.</summary>
    /// <param name="handler">
    /// Its first parameter is the job. The others are services, a <see cref="JobContext"/>, or a
    /// <see cref="CancellationToken"/> that is cancelled when the activator stops waiting for the response, or the
    /// application shuts down. The job then runs again, even if the handler returns.
    /// </param>
    /// <returns>This endpoint.</returns>
    /// <exception cref="ArgumentException">
    /// The kind already has a handler, a member of the job cannot be read back, or a parameter or the return type is not supported.
    /// </exception>
    public JobEndpoint On(Delegate handler)
    {
        var added = new Handler(handler, services);
        if (!handlers.TryAdd(added.Kind, added))
        {
            throw new ArgumentException(
                $"The kind \"{added.Kind}\" already has a handler, for {handlers[added.Kind].JobType}. [JobType] sets another kind.", nameof(handler));
        }
        HandledKinds.Add(added.Kind, added.JobType, services.GetService<IHostApplicationLifetime>()?.ApplicationStopped ?? default);
        return this;
    }

    /// <inheritdoc/>
    void IEndpointConventionBuilder.Add(Action<EndpointBuilder> convention) => route.Add(convention);

    /// <inheritdoc/>
    void IEndpointConventionBuilder.Finally(Action<EndpointBuilder> finallyConvention)
    {
        route.Finally(finallyConvention);
        // That convention can add a policy.
        route.Finally(Exemptions.Review);
    }
}
