namespace SsBroker.Tests;

/// <summary>The first program of docs/dotnet.md, in a new project outside the repository.</summary>
internal static class ManualTests
{
    public static async Task ANewProjectInstallsThePackageAndHandlesItsFirstJob(Stage stage)
    {
        var program = (await File.ReadAllTextAsync("docs/dotnet.md")).Split("```csharp\n")[1].Split("```")[0];
        Equal(true, program.Count(character => character == '\n') <= 15);
        // A package of the same version from an earlier run must not be in the cache, and no other feed is asked.
        stage.Variables["NUGET_PACKAGES"] = Path.Combine(stage.Folder, "cache");
        await File.WriteAllTextAsync(Path.Combine(stage.Folder, "nuget.config"), "<configuration><packageSources><clear /></packageSources></configuration>");
        await stage.Start("dotnet", "new", "web", "--output", "web", "--no-restore", "--no-update-check").SucceedAsync();
        await stage.Start("dotnet", "add", "web", "package", "SsBroker", "--source", Path.GetFullPath("target/packages")).SucceedAsync();

        // The driver of these tests stands in for Microsoft.Data.SqlClient, which is only on NuGet.
        await File.WriteAllTextAsync(
            Path.Combine(stage.Folder, "web/Program.cs"), program.Replace("Microsoft.Data.SqlClient", typeof(SqlConnection).Namespace, StringComparison.Ordinal));
        await File.WriteAllTextAsync(
            Path.Combine(stage.Folder, "web/Directory.Build.props"),
            $"""<Project><ItemGroup><Reference Include="{typeof(SqlConnection).Assembly.Location}" /></ItemGroup></Project>""");
        await stage.Start("dotnet", "build", "web", "--output", "bin", "--no-restore", "-p:RunAnalyzers=false").SucceedAsync();

        var url = stage.ReserveUrl();
        using var web = stage.Start("dotnet", "bin/web.dll", "--urls", url);
        await web.LineWithAsync("Now listening");
        using var activator = await stage.StartActivatorAsync(url);
        await web.LineWithAsync("Welcome, ann@example.com");
    }
}
