using System.Diagnostics;
using System.Reflection;

namespace SsBroker.Tests;

/// <summary>
/// usage: dotnet Tests.dll PROGRAM [FILTER], in the root of the repository. PROGRAM is the path of ssbroker.
/// Each public method of a class named *Tests is a test. The classes run side by side, each with a stage of its own.
/// </summary>
internal static class Runner
{
    // These test other processes, which run on .NET 10 in any case.
    private static readonly Type[] Skipped = Environment.Version.Major < 10 ? [typeof(ShopTests), typeof(ManualTests)] : [];

    private static async Task<int> Main(string[] args)
    {
        var (program, filter) = (Path.GetFullPath(args[0]), args.ElementAtOrDefault(1) ?? "");
        var classes = typeof(Runner).Assembly.GetTypes().Where(type => type.Name.EndsWith("Tests", StringComparison.Ordinal))
            .SelectMany(type => type.GetMethods(BindingFlags.Public | BindingFlags.Static))
            .Where(test => NameOf(test).Contains(filter, StringComparison.Ordinal))
            .GroupBy(test => test.DeclaringType);
        var runs = classes.Where(tests => !Skipped.Contains(tests.Key)).Select(tests => Task.Run(() => RunAsync(program, tests)));
        var results = (await Task.WhenAll(runs)).SelectMany(it => it).ToList();
        Console.WriteLine($"{results.Count(passed => passed)} of {results.Count} tests passed on .NET {Environment.Version}");
        return classes.Any() && results.All(passed => passed) ? 0 : 1;
    }

    private static string NameOf(MethodInfo test) => $"{test.DeclaringType!.Name}.{test.Name}";

    private static async Task<List<bool>> RunAsync(string program, IEnumerable<MethodInfo> tests)
    {
        using var stage = new Stage(program);
        List<bool> results = [];
        foreach (var test in tests)
        {
            var (clock, problem) = (Stopwatch.StartNew(), "");
            try
            {
                object[] arguments = test.GetParameters().Length == 0 ? [] : [await stage.PrepareAsync()];
                await (Task)test.Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
            }
            catch (Exception error)
            {
                problem = $"\n{error}\n{stage.LastOutput()}";
            }
            results.Add(problem == "");
            Console.WriteLine($"{(problem == "" ? "ok" : "FAILED")} {NameOf(test)} ({clock.Elapsed.TotalSeconds:0} s){problem}");
        }
        return results;
    }
}
