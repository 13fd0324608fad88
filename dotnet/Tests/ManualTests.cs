namespace SsBroker.Tests;

/// <summary>The first steps of docs/dotnet.md, in PowerShell and outside the repository.</summary>
internal static class ManualTests
{
    public static async Task ANewProjectInstallsThePackageAndHandlesItsFirstJob(Stage stage)
    {
        var page = await File.ReadAllTextAsync("docs/dotnet.md");
        string Block(string part) => page.Split("```").Where((_, index) => index % 2 == 1).First(it => it.Contains(part, StringComparison.Ordinal)).Split('\n', 2)[1];
        var program = Block("app.Run()");
        Equal(true, program.Count(character => character == '\n') <= 15);
        await PrepareFolderAsync(stage);

        // The driver of these tests stands in for Microsoft.Data.SqlClient, which is only on NuGet.
        var steps = Block("dotnet pack")
            .Replace("dotnet add package Microsoft.Data.SqlClient", "", StringComparison.Ordinal)
            .Replace("dotnet new web", "dotnet new web --no-update-check", StringComparison.Ordinal)
            .Replace("5000", $"{new Uri(stage.ReserveUrl()).Port}", StringComparison.Ordinal)
            .Replace(Block("$env:SSBROKER_CONNECTION").Split('\'')[^2], stage.ConnectionString, StringComparison.Ordinal);
        var script = $"""
            $ErrorActionPreference = 'Stop'
            $PSNativeCommandUseErrorActionPreference = $true
            Set-Alias ssbroker '{stage.Program}'
            {steps}
            """;
        using var terminal = stage.Start(Path.GetFullPath("target/dotnet/bin/pwsh"), "-NoProfile", "-Command", script);
        await terminal.LineWithAsync("delivering the messages");
        Contains("success = [204]", await File.ReadAllTextAsync(Path.Combine(stage.Folder, "activator/activator.toml")));

        var plainCall = $"connection.Open(); var transaction = connection.BeginTransaction(); {Block("ssbroker.send")} transaction.Commit();";
        await File.WriteAllTextAsync(Path.Combine(stage.Folder, "shop/Examples.cs"), Examples(Block("AddHealthChecks"), Block("OrderChange")));
        await File.WriteAllTextAsync(Path.Combine(stage.Folder, "shop/Program.cs"), program
            .Replace("Microsoft.Data.SqlClient", typeof(SqlConnection).Namespace, StringComparison.Ordinal)
            .Replace("app.Run()", $"{plainCall} _ = Examples.RunAsync(app.Configuration); app.Run()", StringComparison.Ordinal));
        await File.WriteAllTextAsync(
            Path.Combine(stage.Folder, "shop/Directory.Build.props"),
            $"""<Project><ItemGroup><Reference Include="{typeof(SqlConnection).Assembly.Location}" /></ItemGroup></Project>""");

        // As in an IDE, the program has only its launch profile and its user secrets.
        stage.Variables.Remove("SSBROKER_CONNECTION");
        stage.Variables.Remove("SsBroker__Secret");
        using var shop = stage.Start("dotnet", "run", "--project", "shop");
        await shop.LineWithAsync("Welcome, ann@example.com");
        await shop.LineWithAsync("Welcome, bob@example.com");
        Equal("health: Healthy", await shop.LineWithAsync("health: "));
    }

    /// <summary>A class that maps the example for watches in an application of its own, and prints the result of the health check.</summary>
    private static string Examples(string healthCheck, string watch) => $$"""
        using {{typeof(SqlConnection).Namespace}};
        using Microsoft.Extensions.Diagnostics.HealthChecks;
        using SsBroker;

        static class Examples
        {
            public static async Task RunAsync(IConfiguration configuration)
            {
                try
                {
                    var builder = WebApplication.CreateBuilder();
                    var connectionString = configuration["SSBROKER_CONNECTION"];
                    builder.Services.AddSingleton<ISearch>(_ => null!);
                    {{healthCheck}}
                    var app = builder.Build();
                    {{watch[..watch.IndexOf("[JobType", StringComparison.Ordinal)]}}
                    Console.WriteLine($"health: {(await app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status}");
                }
                catch (Exception error)
                {
                    Console.WriteLine($"health: {error}");
                }
            }
        }

        interface ISearch { Task ClearAsync(); Task RemoveAsync(int id); Task SaveAsync(Order order); }
        {{watch[watch.IndexOf("[JobType", StringComparison.Ordinal)..]}}
        """;

    /// <summary>Copies what the package needs of a clone, and keeps the tools away from the user's files and from the network.</summary>
    private static async Task PrepareFolderAsync(Stage stage)
    {
        string[] files = ["Cargo.toml", "docs/dotnet.md", .. Directory.GetFiles("dotnet"), .. Directory.GetFiles("dotnet/SsBroker")];
        foreach (var file in files)
        {
            var copy = new FileInfo(Path.Combine(stage.Folder, "ssbroker", file));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }
        // A package of the same version from an earlier run must not be in the cache.
        stage.Variables["NUGET_PACKAGES"] = Path.Combine(stage.Folder, "cache");
        stage.Variables["APPDATA"] = Path.Combine(stage.Folder, "secrets");
        stage.Variables["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        stage.Variables["POWERSHELL_UPDATECHECK"] = "Off";
        stage.Variables["RunAnalyzers"] = "false";
        await File.WriteAllTextAsync(Path.Combine(stage.Folder, "nuget.config"), "<configuration><packageSources><clear /></packageSources></configuration>");
    }
}
