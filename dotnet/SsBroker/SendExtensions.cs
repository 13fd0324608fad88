using System.Data.Common;

namespace SsBroker;

/// <summary>Sends jobs with the procedure <c>ssbroker.send</c>.</summary>
public static class SendExtensions
{
    /// <summary>Sends a job if and only if the transaction commits.</summary>
    /// <param name="transaction">The transaction that also changes your own rows.</param>
    /// <param name="destination">The services.</param>
    /// <param name="job">A record or class, which is sent as JSON.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">The class of <paramref name="job"/> cannot be a job.</exception>
    /// <exception cref="DbException">The server rejects the call, for example because the sending service is unknown.</exception>
    public static Task SendAsync(
        this DbTransaction transaction, Destination destination, object job, CancellationToken cancellationToken = default) =>
        transaction.SendAsync(destination, job, TimeSpan.Zero, cancellationToken);

    /// <summary>Sends a job after a delay, if and only if the transaction commits.</summary>
    /// <param name="transaction">The transaction that also changes your own rows.</param>
    /// <param name="destination">The services.</param>
    /// <param name="job">A record or class, which is sent as JSON.</param>
    /// <param name="delay">The delay by the server's clock, which is rounded up to whole seconds.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">The class of <paramref name="job"/> cannot be a job, or the delay is negative.</exception>
    /// <exception cref="DbException">The server rejects the call, for example because the sending service is unknown.</exception>
    public static Task SendAsync(
        this DbTransaction transaction, Destination destination, object job, TimeSpan delay, CancellationToken cancellationToken = default) =>
        Send(destination, job, delay).RunAsync(transaction, cancellationToken);

    /// <summary>Sends a job at once, or with the current <c>TransactionScope</c>.</summary>
    /// <param name="connection">The connection. If it is closed, it is opened for the call.</param>
    /// <param name="destination">The services.</param>
    /// <param name="job">A record or class, which is sent as JSON.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <inheritdoc cref="SendAsync(DbTransaction, Destination, object, CancellationToken)" path="/exception"/>
    public static Task SendAsync(
        this DbConnection connection, Destination destination, object job, CancellationToken cancellationToken = default) =>
        connection.SendAsync(destination, job, TimeSpan.Zero, cancellationToken);

    /// <summary>Sends a job after a delay. The call joins the current <c>TransactionScope</c>.</summary>
    /// <param name="connection">The connection. If it is closed, it is opened for the call.</param>
    /// <param name="destination">The services.</param>
    /// <param name="job">A record or class, which is sent as JSON.</param>
    /// <param name="delay">The delay by the server's clock, which is rounded up to whole seconds.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <inheritdoc cref="SendAsync(DbTransaction, Destination, object, TimeSpan, CancellationToken)" path="/exception"/>
    public static Task SendAsync(
        this DbConnection connection, Destination destination, object job, TimeSpan delay, CancellationToken cancellationToken = default) =>
        Send(destination, job, delay).RunAsync(connection, cancellationToken);

    private static Command Send(Destination destination, object job, TimeSpan delay) =>
        new Command("ssbroker.send").WithJob(destination, job).With("@after_seconds", Command.Seconds(delay));
}
