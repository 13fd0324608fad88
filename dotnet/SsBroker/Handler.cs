using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace SsBroker;

/// <summary>A user's delegate, and the source of each of its arguments. Mistakes are reported at startup.</summary>
internal sealed partial class Handler
{
    // Any other result could stand for a failure or for unfinished work, and the job would be deleted all the same.
    // Task<int> is the row count of a statement.
    private static readonly Type[] ReturnTypes = [typeof(void), typeof(Task), typeof(ValueTask), typeof(Task<int>)];

    private readonly Delegate target;
    private readonly MethodInfo invoke;
    private readonly Argument[] arguments;

    public Handler(Delegate handler, IServiceProvider services)
    {
        ArgumentNullException.ThrowIfNull(handler);
        (target, invoke) = (handler, handler.GetType().GetMethod(nameof(Action.Invoke))!);
        // Only the method has the attributes. An extension method has one more parameter than its delegate.
        var parameters = handler.Method.GetParameters()[^invoke.GetParameters().Length..];
        var registry = services.GetRequiredService<IServiceProviderIsKeyedService>();
        if (parameters is not [var job, .. var others] || FromRequest(job) is not null || registry.IsService(job.ParameterType))
        {
            throw new ArgumentException("The first parameter of a handler must be its job.", nameof(handler));
        }
        (JobType, Kind) = (job.ParameterType, JobJson.KindOf(job.ParameterType));
        var isAsyncVoid = invoke.ReturnType == typeof(void) && handler.Method.IsDefined(typeof(AsyncStateMachineAttribute));
        if (isAsyncVoid || !ReturnTypes.Contains(invoke.ReturnType) || handler.GetInvocationList().Length > 1)
        {
            throw new ArgumentException(
                $"The handler of {Kind} must be one method that returns Task, ValueTask or nothing, and not async void. "
                + "It reports a failure by throwing.", nameof(handler));
        }
        arguments = Array.ConvertAll(others, parameter => FromRequest(parameter) ?? FromServices(parameter, registry));
        TakesToken = others.Any(parameter => parameter.ParameterType == typeof(CancellationToken));
        var logger = services.GetRequiredService<ILogger<JobEndpoint>>();
        foreach (var property in JobJson.CheckReadable(JobType))
        {
            LogUnsent(logger, Kind, property);
        }
    }

    private delegate object? Argument(IServiceProvider services, JobContext context, CancellationToken cancellation);

    public Type JobType { get; }

    public string Kind { get; }

    public bool TakesToken { get; }

    public Task RunAsync(object? job, IServiceProvider services, JobContext context, CancellationToken cancellation)
    {
        object?[] values = [job, .. arguments.Select(argument => argument(services, context, cancellation))];
        var result = invoke.Invoke(target, BindingFlags.DoNotWrapExceptions, null, values, null);
        return result is null && invoke.ReturnType != typeof(void)
            ? throw new InvalidOperationException($"The handler of {Kind} returned null instead of a task.")
            : Tasks.FinishAsync(result);
    }

    [LoggerMessage(EventId = 2, Level = LogLevel.Warning,
        Message = "A job of the kind {Kind} loses the value of {Property}, which is not sent. Give it a public getter, [JsonInclude] or [JsonIgnore].")]
    private static partial void LogUnsent(ILogger logger, string kind, string property);

    private static Argument? FromRequest(ParameterInfo parameter) =>
        parameter.ParameterType == typeof(JobContext) ? (_, context, _) => context
        : parameter.ParameterType == typeof(CancellationToken) ? (_, _, cancellation) => cancellation
        : null;

    private Argument FromServices(ParameterInfo parameter, IServiceProviderIsKeyedService registry)
    {
        var (type, key) = (parameter.ParameterType, parameter.GetCustomAttribute<FromKeyedServicesAttribute>()?.Key);
        if (registry.IsKeyedService(type, key))
        {
            return (services, _, _) => key is null ? services.GetRequiredService(type) : services.GetRequiredKeyedService(type, key);
        }
        var isOptional = parameter.HasDefaultValue || new NullabilityInfoContext().Create(parameter).ReadState == NullabilityState.Nullable;
        return isOptional
            ? (_, _, _) => parameter.HasDefaultValue ? parameter.DefaultValue : null
            : throw new ArgumentException($"The handler of {Kind} has the parameter \"{parameter.Name}\", but no service {type} is registered.");
    }
}
