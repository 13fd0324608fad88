using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;

namespace SsBroker.Tests;

/// <summary>A temporary folder, and an emulator with the objects of `activator init shop --jobs`.</summary>
internal sealed class Stage(string program) : IDisposable
{
    public static readonly Destination Jobs = new(from: "//shop/client", to: "//shop/service");

    private readonly ConcurrentStack<IDisposable> resources = [];
    private readonly string password = $"Pw-{Guid.NewGuid():N}";
    private Task? prepared;

    public string Program => program;

    public string Folder { get; } = Directory.CreateTempSubdirectory("ssbroker-").FullName;

    public string ConnectionString { get; private set; } = "";

    /// <summary>The variables of every process that the stage starts.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public async Task<Stage> PrepareAsync()
    {
        await (prepared ??= StartEmulatorAsync());
        return this;
    }

    public Child Start(string file, params string[] arguments)
    {
        var start = new ProcessStartInfo(file, arguments) { WorkingDirectory = Folder };
        Variables.ToList().ForEach(it => start.Environment[it.Key] = it.Value);
        return Own(new Child(start));
    }

    public Task<string> SsBrokerAsync(params string[] arguments) => Start(program, arguments).SucceedAsync();

    /// <summary>Starts an activator with the files of `init`, and with more settings at their end.</summary>
    public async Task<Child> StartActivatorAsync(string url, string settings = "", string timeout = "10m")
    {
        var folder = Path.Combine(Folder, Guid.NewGuid().ToString());
        await SsBrokerAsync("activator", "init", "shop", "--jobs", "--language", "csharp", "--url", $"{url}/jobs", "--dir", folder);
        await File.WriteAllTextAsync(Path.Combine(folder, "webhook.secret"), Site.Secret);
        var file = Path.Combine(folder, "activator.toml");
        var written = await File.ReadAllTextAsync(file);
        await File.WriteAllTextAsync(file, written.Replace("timeout = \"10m\"", $"timeout = \"{timeout}\"", StringComparison.Ordinal) + settings);
        var activator = Start(program, "activator", "run", "--config", file);
        await activator.LineWithAsync("delivering the messages");
        return activator;
    }

    /// <summary>Returns a local URL whose port stays bound, so that no other program gets it while its server is down.</summary>
    public string ReserveUrl()
    {
        var socket = Own(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return $"http://{socket.LocalEndPoint}";
    }

    public async Task<SqlConnection> ConnectAsync()
    {
        var connection = new SqlConnection(ConnectionString);
        await connection.OpenAsync();
        return connection;
    }

    /// <summary>Runs a batch, and returns its first value as text.</summary>
    public async Task<string?> SqlAsync(string sql)
    {
        await using var connection = await ConnectAsync();
        // A pooled connection keeps the isolation level of its last transaction.
        await using var command = new SqlCommand($"SET TRANSACTION ISOLATION LEVEL READ COMMITTED; {sql}", connection) { CommandTimeout = 0 };
        return (await command.ExecuteScalarAsync())?.ToString();
    }

    /// <summary>Waits for a message on the shop's queue, and returns it as `ssbroker receive` prints it.</summary>
    public async Task<JsonNode> ReceiveAsync() =>
        JsonNode.Parse(await SsBrokerAsync("receive", "dbo.shop_queue", "--max", "1", "--wait", $"{Deadline.TotalSeconds}s"))!;

    public string LastOutput() => string.Join('\n', resources.OfType<Child>().Where(child => child.IsRunning)
        .SelectMany(child => child.Lines.TakeLast(20).Prepend($"-- {child.Name}")));

    public void Dispose()
    {
        while (resources.TryPop(out var resource))
        {
            resource.Dispose();
        }
        Directory.Delete(Folder, recursive: true);
    }

    private T Own<T>(T resource)
        where T : IDisposable
    {
        resources.Push(resource);
        return resource;
    }

    private async Task StartEmulatorAsync()
    {
        Variables["SSBROKER_EMULATOR_PASSWORD"] = password;
        var line = await Start(program, "emulator", "--listen", "127.0.0.1:0", "--database", "Shop").LineWithAsync("listening on");
        ConnectionString = $"Server=127.0.0.1,{line.Split(':')[^1]};Database=Shop;User ID=sa;Password={password};"
            + $"TrustServerCertificate=true;Connect Timeout={Deadline.TotalSeconds}";
        Variables["SSBROKER_CONNECTION"] = ConnectionString;
        Variables["SsBroker__Secret"] = Site.Secret;
        await SsBrokerAsync("activator", "init", "shop", "--jobs", "--url", ReserveUrl());
        await SsBrokerAsync("setup", "run", "setup.sql");
    }
}
