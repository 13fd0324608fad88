using System.Data.Common;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace SsBroker;

/// <summary>The job that a handler is running. A handler gets it by declaring a parameter of this type.</summary>
public sealed class JobContext
{
    private readonly HandledJobs? handled;

    internal JobContext(IHeaderDictionary headers, HandledJobs? handled)
    {
        this.handled = handled;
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
    /// Call it once, before your own statements, and commit before the handler returns.
    /// </summary>
    /// <remarks>If another attempt has recorded the job in an open transaction, the call waits for its outcome.</remarks>
    /// <param name="transaction">The handler's transaction.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if the job was done in the last 30 days. The handler should then return.</returns>
    /// <exception cref="InvalidOperationException"><see cref="JobOptions.Queue"/> is not set, or the transaction has ended.</exception>
    public Task<bool> TryRecordAsync(DbTransaction transaction, CancellationToken cancellationToken = default) =>
        handled?.Record(Id).RunAsync(transaction, cancellationToken)
            ?? throw new InvalidOperationException("TryRecordAsync needs the queue's name. Set SsBroker:Queue, for example to dbo.mail_queue.");
}
