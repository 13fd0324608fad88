using System.Data.Common;
using System.Transactions;

namespace SsBroker;

/// <summary>The caller's <see cref="TransactionScope"/>.</summary>
internal static class Scopes
{
    /// <summary>Returns its transaction, or null if there is no scope or it is complete.</summary>
    public static Transaction? Current() => IsComplete() ? null : Transaction.Current;

    /// <summary>A driver joins a scope only while it opens. EF Core also enlists an open connection, so a job must follow its rows.</summary>
    /// <returns>Whether the connection must now be in a transaction.</returns>
    public static bool Join(DbConnection connection)
    {
        if (IsComplete())
        {
            // No connection can join any more, but an enlisted one can still send.
            return !HasOptedOut(connection);
        }
        if (Transaction.Current is not { } scope || HasOptedOut(connection))
        {
            return false;
        }
        // SqlClient does nothing if the connection is already in this transaction.
        connection.EnlistTransaction(scope);
        return true;
    }

    private static bool HasOptedOut(DbConnection connection)
    {
        var settings = new DbConnectionStringBuilder { ConnectionString = connection.ConnectionString };
        return settings.TryGetValue("Enlist", out var enlist) && enlist.ToString()?.ToUpperInvariant() is "FALSE" or "NO";
    }

    private static bool IsComplete()
    {
        try
        {
            _ = Transaction.Current;
            return false;
        }
        catch (InvalidOperationException)
        {
            return true;
        }
    }
}
