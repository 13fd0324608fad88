using System.Data.Common;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http.Timeouts;

namespace SsBroker.Tests;

/// <summary>The endpoint among an application's middleware, and a handler in its unit tests.</summary>
internal static class HostingTests
{
    private const string Ann = """{"type":"Welcome","address":"ann"}""";

    public static async Task OnlyAPolicyOfTheEndpointOrItsGroupApplies()
    {
        var signedIn = new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build();
        foreach (var (map, status) in new (Func<WebApplication, JobEndpoint>, int)[]
        {
            (app => app.MapJobs("/jobs"), 204),
            (app => app.MapJobs("/jobs").RequireAuthorization(), 403),
            (app => app.MapJobs("/jobs").WithMetadata(signedIn), 403),
            (app => AuthorizeFinally(app.MapJobs("/jobs")), 403),
            (app => app.MapGroup("").RequireAuthorization().MapGroup("").MapJobs("/jobs"), 403),
            (app => AuthorizeFinally(app.MapGroup("")).MapJobs("/jobs"), 403),
            (app => app.MapGroup("").RequireAuthorization().MapJobs("/jobs").AllowAnonymous(), 204),
        })
        {
            await using var site = new Site(builder => builder.Services
                .AddSingleton<IAuthorizationMiddlewareResultHandler, NoLoginPage>().AddAuthorizationBuilder().SetFallbackPolicy(signedIn));
            map(site.App).On((Welcome _) => { });
            await site.App.StartAsync();
            Equal(status, (await site.PostAsync(Ann)).Status);
            Equal(status == 204 ? 401 : 403, (await site.PostAsync(site.Request(Ann, Site.NewSecret()))).Status);
        }
    }

    public static async Task OnlyATimeoutOfTheEndpointOrItsGroupApplies()
    {
        foreach (var (map, expected) in new (Func<WebApplication, JobEndpoint>, bool)[]
        {
            (app => app.MapJobs("/jobs"), false),
            (app => app.MapJobs("/jobs").WithMetadata(new RequestTimeoutAttribute(600_000)), true),
            (app => ((RouteGroupBuilder)app.MapGroup("").WithRequestTimeout(Deadline)).MapJobs("/jobs"), true),
        })
        {
            await using var site = new Site(
                builder => builder.Services.AddHttpContextAccessor().AddRequestTimeouts(options => options.DefaultPolicy = new() { Timeout = Deadline }));
            site.App.UseRequestTimeouts();
            map(site.App).On((Welcome _, IHttpContextAccessor http) => Equal(expected, http.HttpContext!.Features.Get<IHttpRequestTimeoutFeature>() is not null));
            await site.App.StartAsync();
            Equal(Answer.Done, await site.PostAsync(Ann));
        }
    }

    public static async Task AUnitTestCreatesAContext()
    {
        var id = Guid.NewGuid();
        var context = new JobContext(id, attempt: 3);
        Equal((id, 3), (context.Id, context.Attempt));
        await Throws<InvalidOperationException>("In a test", () => context.TryRecordAsync(null!));
        await Throws<ArgumentOutOfRangeException>("attempt", () => new JobContext(id, attempt: 0));
        context = new DoneBefore();
        Equal(false, await context.TryRecordAsync(null!));
    }

    private static T AuthorizeFinally<T>(T builder)
        where T : IEndpointConventionBuilder
    {
        builder.Finally(endpoint => endpoint.Metadata.Add(new AuthorizeAttribute()));
        return builder;
    }

    private sealed class DoneBefore() : JobContext(Guid.NewGuid())
    {
        public override Task<bool> TryRecordAsync(DbTransaction transaction, CancellationToken cancellationToken = default) => Task.FromResult(false);
    }

    private sealed class NoLoginPage : IAuthorizationMiddlewareResultHandler
    {
        public Task HandleAsync(RequestDelegate next, HttpContext context, AuthorizationPolicy policy, PolicyAuthorizationResult authorizeResult) =>
            authorizeResult.Succeeded ? next(context) : Results.StatusCode(403).ExecuteAsync(context);
    }
}
