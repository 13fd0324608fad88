using System.Data.Common;

namespace SsBroker.Tests;

/// <summary>The name of a queue lets the procedures check its target.</summary>
internal static class DroppedTargetTests
{
    private static readonly Schedule Tomorrow = Schedule.At(DateTimeOffset.UtcNow.AddDays(1));

    public static async Task AQueueWithoutItsTargetGetsNoJob(Stage stage)
    {
        await using var connection = await stage.ConnectAsync();
        var (shop, ann) = (new Destination("shop"), new Welcome("ann"));
        await connection.ScheduleAsync(shop, "kept", ann, Tomorrow);

        await stage.SqlAsync("DROP SERVICE [//shop/service]");
        await Throws<DbException>("//shop/service", () => connection.SendAsync(shop, ann));
        await Throws<DbException>("//shop/service", () => connection.SendAsync(shop, ann, TimeSpan.FromDays(1)));
        await Throws<DbException>("//shop/service", () => connection.ScheduleAsync(shop, "lost", ann, Tomorrow));
        Equal("0", await stage.SqlAsync("SELECT COUNT(*) FROM sys.transmission_queue"));
        Equal(true, await connection.UnscheduleAsync(shop, "kept"));
    }
}
