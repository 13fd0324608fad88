// An ASP.NET Core endpoint for the activator's jobs. "Jobs in .NET" in ssbroker's manual shows how to send jobs in
// your own transaction, and how a handler's SQL takes effect exactly once.
//
// usage: dotnet Jobs.dll URL SECRET_FILE
using SsBroker;

var url = new Uri(args[0]);
var builder = WebApplication.CreateBuilder(args[2..]);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
var app = builder.Build();
var jobs = app.MapJobs(url.LocalPath, options => options.Secret = File.ReadAllText(args[1]));

// Add a handler for each kind of job. It may be async, and take services and a CancellationToken.
// After an exception the job is retried, so it can run more than once, always with the same context.Id.
// Throw RejectJobException to make it a dead letter, or PostponeJobException to run it later.
jobs.On((Hello job, JobContext context) => Console.WriteLine($"{context.Id} Hello, {job.Name}"));

app.Run($"http://{url.Authority}");

// The job {"type":"Hello","name":"Ann"}.
sealed record Hello(string Name);
