using System.Collections.Concurrent;
using System.Data.Common;
using System.Transactions;

namespace SsBroker;

/// <summary>
/// The transactions of one request that can outlive its handler. Middleware commits them unless the endpoint throws, and
/// the endpoint reports a failure by its status instead.
/// </summary>
internal sealed class OuterTransactions
{
    private readonly Transaction? ambient = Scopes.Current();
    private readonly ConcurrentQueue<DbTransaction> joined = [];

    /// <summary>Whether the handler's work still depends on a commit, which can fail.</summary>
    public bool ArePending => ambient is not null || joined.Any(it => it.Connection is not null);

    public void Add(DbTransaction transaction) => joined.Enqueue(transaction);

    public async Task RollBackAsync()
    {
        if (ambient?.TransactionInformation.Status == TransactionStatus.Active)
        {
            ambient.Rollback();
        }
        foreach (var transaction in joined)
        {
            await RollBackAsync(transaction).ConfigureAwait(false);
        }
    }

    private static async Task RollBackAsync(DbTransaction transaction)
    {
        if (transaction.Connection is not { } connection)
        {
            return;
        }
        try
        {
            await transaction.RollbackAsync().ConfigureAwait(false);
        }
        catch (Exception error) when (error is DbException or InvalidOperationException)
        {
            // The connection is broken, or the handler has left a reader open. Closing ends the transaction in both cases.
            await connection.CloseAsync().ConfigureAwait(false);
        }
    }
}
