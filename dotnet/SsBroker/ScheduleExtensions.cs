using System.Data.Common;

namespace SsBroker;

/// <summary>Manages named jobs with the procedures <c>ssbroker.schedule</c> and <c>ssbroker.unschedule</c>.</summary>
public static class ScheduleExtensions
{
    /// <summary>Schedules a job, or replaces the waiting job of this name. A rollback undoes the call.</summary>
    /// <param name="transaction">The transaction that also changes your own rows.</param>
    /// <param name="destination">The services.</param>
    /// <param name="name">The name, which belongs to the sending service.</param>
    /// <param name="job">A record or class, which is sent as JSON.</param>
    /// <param name="schedule">When the job is sent.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="DbException">The server rejects the call, for example because the cron expression is invalid.</exception>
    public static Task ScheduleAsync(
        this DbTransaction transaction, Destination destination, string name, object job, Schedule schedule, CancellationToken cancellationToken = default) =>
        schedule.Save(destination, name, job).RunAsync(transaction, cancellationToken);

    /// <summary>Schedules a job, or replaces the waiting job of this name. A closed connection is opened for the call.</summary>
    /// <inheritdoc cref="ScheduleAsync(DbTransaction, Destination, string, object, Schedule, CancellationToken)"/>
    public static Task ScheduleAsync(
        this DbConnection connection, Destination destination, string name, object job, Schedule schedule, CancellationToken cancellationToken = default) =>
        schedule.Save(destination, name, job).RunAsync(connection, cancellationToken);

    /// <summary>Removes the waiting or recurring job of this name. A rollback undoes the call.</summary>
    /// <returns>Whether the name was found. Its job is then never sent again.</returns>
    public static Task<bool> UnscheduleAsync(
        this DbTransaction transaction, Destination destination, string name, CancellationToken cancellationToken = default) =>
        Unschedule(destination, name).RunAsync(transaction, cancellationToken);

    /// <summary>Removes the waiting or recurring job of this name. A closed connection is opened for the call.</summary>
    /// <inheritdoc cref="UnscheduleAsync(DbTransaction, Destination, string, CancellationToken)"/>
    public static Task<bool> UnscheduleAsync(
        this DbConnection connection, Destination destination, string name, CancellationToken cancellationToken = default) =>
        Unschedule(destination, name).RunAsync(connection, cancellationToken);

    private static Command Unschedule(Destination destination, string name) =>
        new Command("ssbroker.unschedule") { Output = "@found" }.With("@from", destination.From).With("@name", name);
}
