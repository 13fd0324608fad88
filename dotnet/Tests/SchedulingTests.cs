using System.Data.Common;

namespace SsBroker.Tests;

internal static class SchedulingTests
{
    private static readonly Schedule Tomorrow = Schedule.After(TimeSpan.FromDays(1));

    public static async Task ANamedJobIsReplacedAndRemovedInTheTransaction(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        await connection.ScheduleAsync(Stage.Jobs, "it's 7", new Welcome("first"), Tomorrow);
        await using (var rolledBack = connection.BeginTransaction())
        {
            Equal(true, await rolledBack.UnscheduleAsync(Stage.Jobs, "it's 7"));
            await rolledBack.ScheduleAsync(Stage.Jobs, "other", new Welcome("eve"), Tomorrow);
        }
        Equal("1 it's 7", await stage.SqlAsync("SELECT CONCAT(COUNT(*), ' ', MAX(name)) FROM ssbroker.schedules"));
        await connection.ScheduleAsync(Stage.Jobs, "it's 7", new Welcome("second"), Schedule.After(TimeSpan.Zero));
        var message = await stage.ReceiveAsync();
        Contains("second", (string?)message["body"]!["text"]);
        Equal(true, Guid.TryParse((string?)message["headers"]!["message-id"], out _));
        Equal(false, await connection.UnscheduleAsync(Stage.Jobs, "it's 7"));
    }

    public static async Task ATimeKeepsItsOffsetAndKeepDueKeepsTheTime(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var time = new DateTimeOffset(2100, 1, 1, 12, 0, 0, TimeSpan.FromHours(2));
        foreach (var schedule in new[] { Schedule.At(time), Schedule.After(TimeSpan.FromHours(1), keepDue: true), Schedule.At(time.AddDays(1), keepDue: true) })
        {
            await connection.ScheduleAsync(Stage.Jobs, "at", new Welcome("ann"), schedule);
            Equal("2100-01-01 10:00:00", await stage.SqlAsync("SELECT CONVERT(varchar(19), due, 120) FROM ssbroker.schedules WHERE name = N'at'"));
        }
        Equal(true, await connection.UnscheduleAsync(Stage.Jobs, "at"));
    }

    public static async Task ADateTimeNeedsAKind(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var fromColumn = new DateTime(2100, 7, 1, 9, 0, 0, DateTimeKind.Unspecified);
        await Throws<ArgumentException>("Schedule.At(DateTime.SpecifyKind(time, DateTimeKind.Utc))", () => Schedule.At(fromColumn));

        var utc = DateTime.SpecifyKind(fromColumn, DateTimeKind.Utc);
        foreach (var time in new[] { utc, utc.ToLocalTime() })
        {
            await connection.ScheduleAsync(Stage.Jobs, "kind", new Welcome("ann"), Schedule.At(time));
            Equal("2100-07-01 09:00:00", await stage.SqlAsync("SELECT CONVERT(varchar(19), due, 120) FROM ssbroker.schedules WHERE name = N'kind'"));
            Equal(true, await connection.UnscheduleAsync(Stage.Jobs, "kind"));
        }
    }

    public static async Task AnInvalidScheduleIsAnError(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var ann = new Welcome("ann");
        await Throws<DbException>("61", () => connection.ScheduleAsync(Stage.Jobs, "bad", ann, Schedule.Cron("61 * * * *")));
        await Throws<DbException>("Mars/Base", () => connection.ScheduleAsync(Stage.Jobs, "bad", ann, Schedule.Cron("@daily", "Mars/Base")));
        await Throws<DbException>("@name", () => connection.ScheduleAsync(Stage.Jobs, "", ann, Tomorrow));
        await Throws<ArgumentException>("key", () => connection.ScheduleAsync(new("shop") { Key = "7" }, "bad", ann, Schedule.Cron("@daily")));
        Equal(false, await connection.UnscheduleAsync(Stage.Jobs, "bad"));
    }

    public static async Task EachRunOfARecurringJobIsRecordedAsANewJob(Stage stage)
    {
        await using var site = await Site.StartAsync(jobs => jobs.On(async (Welcome _, JobContext context) =>
        {
            await using var own = await stage.ConnectAsync();
            await using var transaction = own.BeginTransaction();
            await context.TryRecordAsync(transaction);
            await transaction.CommitAsync();
        }));
        await using var connection = await stage.ConnectAsync();
        await connection.ScheduleAsync(Stage.Jobs, "report", new Welcome("ann"), Schedule.Cron("0 2 29 2 *", "Europe/Berlin"));
        Equal("W. Europe Standard Time", await stage.SqlAsync("SELECT time_zone FROM ssbroker.schedules WHERE name = N'report'"));
        using var activator = await stage.StartActivatorAsync(site.Url);
        foreach (var runs in new[] { 1, 2 })
        {
            await stage.SsBrokerAsync("schedule", "run", "report");
            await Until(async () =>
                await stage.SqlAsync("SELECT CONCAT(COUNT(*), ' ', (SELECT COUNT(*) FROM ssbroker.work_items)) FROM ssbroker.handled_messages") == $"{runs} 0");
        }
        Equal(true, await connection.UnscheduleAsync(Stage.Jobs, "report"));
    }
}
