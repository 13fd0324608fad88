using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace SsBroker;

/// <summary>The job that a handler is running. A handler gets it by declaring a parameter of this type.</summary>
public class JobContext
{
    private readonly HandledJobs? handled;
    private readonly OuterTransactions? transactions;

    /// <summary>Creates a context for a test. A test without a database can override <see cref="TryRecordAsync"/>.</summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="attempt">The number of the attempt, starting at 1.</param>
    /// <param name="queue">The queue for <see cref="TryRecordAsync"/>, as in <see cref="JobOptions.Queue"/>.</param>
    public JobContext(Guid id, int attempt = 1, string? queue = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(attempt, 1);
        Id = id;
        Attempt = attempt;
        handled = queue is null ? null : new(queue);
    }

    internal JobContext(IHeaderDictionary headers, HandledJobs? handled, OuterTransactions transactions)
    {
        this.handled = handled;
        this.transactions = transactions;
        Id = Guid.TryParse(headers["ssbroker-message-id"], out var id)
            ? id
            : new Guid(SHA256.HashData(Encoding.UTF8.GetBytes(headers["webhook-id"].ToString())).AsSpan(0, 16), bigEndian: true);
        Attempt = int.TryParse(headers["ssbroker-attempt"], CultureInfo.InvariantCulture, out var attempt) ? attempt : 1;
    }

    /// <summary>The id of the job. It is the same in every attempt, so it can be an idempotency key.</summary>
    public Guid Id { get; }

    /// <summary>The number of this attempt, starting at 1. After a crash of the activator, a number can repeat.</summary>
    public int Attempt { get; }

    /// <summary>
    /// Records the job in <c>ssbroker.handled_messages</c>, so that the transaction takes effect exactly once.
    /// Call it once in a transaction, before your own statements, and commit before the handler returns.
    /// </summary>
    /// <remarks>
    /// If another attempt has recorded the job in an open transaction, the call waits for its outcome. If the handler fails
    /// and the transaction is still open, the endpoint rolls it back.
    /// </remarks>
    /// <param name="transaction">The handler's transaction.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if the job was done in the last 30 days. The handler should then return.</returns>
    /// <exception cref="InvalidOperationException"><see cref="JobOptions.Queue"/> is not set, or the transaction has ended.</exception>
    public virtual Task<bool> TryRecordAsync(DbTransaction transaction, CancellationToken cancellationToken = default)
    {
        if (handled is null)
        {
            throw new InvalidOperationException(
                "TryRecordAsync needs the queue's name. Set SsBroker:Queue, for example to dbo.mail_queue. In a test, pass it to the JobContext.");
        }
        ArgumentNullException.ThrowIfNull(transaction);
        transactions?.Add(transaction);
        return handled.Record(Id).RunAsync(transaction, cancellationToken);
    }
}
