using System.Collections.Concurrent;
using System.Diagnostics;

namespace SsBroker.Tests;

/// <summary>A process and its output.</summary>
internal sealed class Child : IDisposable
{
    private readonly Process process;
    private readonly ConcurrentQueue<string> lines = [];
    private readonly Task reading;

    public Child(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        Name = string.Join(' ', start.ArgumentList.Prepend(start.FileName));
        process = Process.Start(start)!;
        reading = Task.WhenAll(Read(process.StandardOutput), Read(process.StandardError));
    }

    public string Name { get; }

    public IEnumerable<string> Lines => lines;

    public bool IsRunning => !reading.IsCompleted;

    public async Task<string> LineWithAsync(string part)
    {
        string? Find() => lines.FirstOrDefault(line => line.Contains(part, StringComparison.Ordinal));
        await Until(() => Task.FromResult(!IsRunning || Find() is not null));
        return Find() ?? throw new InvalidOperationException($"{Name} ended without \"{part}\":\n{string.Join('\n', lines)}");
    }

    /// <summary>Waits for the exit code 0, and returns the output.</summary>
    public async Task<string> SucceedAsync()
    {
        await Task.WhenAll(reading, process.WaitForExitAsync()).WaitAsync(Deadline);
        var output = string.Join('\n', lines);
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"{Name} failed:\n{output}");
    }

    /// <summary>On Unix, this is kill -9.</summary>
    public void Dispose()
    {
        process.Kill(entireProcessTree: true);
        process.WaitForExit();
    }

    /// <summary>Reading a pipe blocks a thread, which the thread pool would be slow to replace.</summary>
    private Task Read(StreamReader reader) => Task.Factory.StartNew(() =>
    {
        while (reader.ReadLine() is { } line)
        {
            lines.Enqueue(line);
        }
    }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
