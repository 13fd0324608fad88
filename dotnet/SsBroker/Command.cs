using System.Data;
using System.Data.Common;
using System.Diagnostics;
using System.Transactions;

namespace SsBroker;

/// <summary>A procedure call or a statement, which runs on the caller's connection with any ADO.NET driver.</summary>
internal sealed class Command(string text, CommandType type = CommandType.StoredProcedure)
{
    private readonly List<(string Name, object Value)> inputs = [];

    /// <summary>The name of an output parameter of the type <c>bit</c>. Running the command returns its value.</summary>
    public string? Output { get; init; }

    /// <summary>Adds a parameter, unless the value is null.</summary>
    public Command With(string name, object? value)
    {
        if (value is not null)
        {
            inputs.Add((name, value));
        }
        return this;
    }

    /// <summary>Adds the parameters of <c>ssbroker.send</c> that describe a message.</summary>
    public Command WithJob(Destination destination, object job, bool mayUseEnvelope = true)
    {
        ArgumentNullException.ThrowIfNull(destination);
        var json = JobJson.Write(job);
        if (destination.Queue is null)
        {
            With("@from", destination.From).With("@to", destination.To);
        }
        else
        {
            With("@queue", destination.Queue);
        }
        With("@contract", destination.Contract).With("@type", destination.MessageType).With("@key", destination.Key);
        return mayUseEnvelope && destination.UseEnvelope
            ? With("@body", Envelope.Wrap(json, Guid.NewGuid(), Activity.Current))
            : With("@text", json);
    }

    /// <summary>Rounds a delay up, so that no job runs early.</summary>
    public static int Seconds(TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromSeconds(int.MaxValue));
        return (int)Math.Ceiling(delay.TotalSeconds);
    }

    public Task<bool> RunAsync(DbTransaction transaction, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        var connection = transaction.Connection
            ?? throw new InvalidOperationException("The transaction has already been committed or rolled back.");
        return ExecuteAsync(connection, transaction, cancellationToken);
    }

    /// <summary>Opens a closed connection for the call, as Dapper and EF Core do.</summary>
    public async Task<bool> RunAsync(DbConnection connection, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connection);
        if (connection.State != ConnectionState.Closed)
        {
            JoinScope(connection);
            return await ExecuteAsync(connection, null, cancellationToken).ConfigureAwait(false);
        }
        await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await ExecuteAsync(connection, null, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await connection.CloseAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A driver joins a scope only while it opens. EF Core also enlists an open connection, so a job must follow its rows.</summary>
    private static void JoinScope(DbConnection connection)
    {
        if (CurrentScope() is not { } scope)
        {
            return;
        }
        var settings = new DbConnectionStringBuilder { ConnectionString = connection.ConnectionString };
        var hasOptedOut = settings.TryGetValue("Enlist", out var enlist) && enlist.ToString()?.ToUpperInvariant() is "FALSE" or "NO";
        if (!hasOptedOut)
        {
            // SqlClient does nothing if the connection is already in this transaction.
            connection.EnlistTransaction(scope);
        }
    }

    private static Transaction? CurrentScope()
    {
        try
        {
            return Transaction.Current;
        }
        catch (InvalidOperationException)
        {
            // No connection can join after Complete, but an enlisted one can still send.
            return null;
        }
    }

    private async Task<bool> ExecuteAsync(DbConnection connection, DbTransaction? transaction, CancellationToken cancellationToken)
    {
        using var command = connection.CreateCommand();
        (command.CommandText, command.CommandType) = (text, type);
        command.Transaction = transaction;
        foreach (var (name, value) in inputs)
        {
            Add(command, name, value, ParameterDirection.Input);
        }
        var output = Output is null ? null : Add(command, Output, false, ParameterDirection.Output);
        await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
        return output is not null && (bool)output.Value!;
    }

    private static DbParameter Add(DbCommand command, string name, object value, ParameterDirection direction)
    {
        var parameter = command.CreateParameter();
        (parameter.ParameterName, parameter.Value) = (name, value);
        parameter.Direction = direction;
        command.Parameters.Add(parameter);
        return parameter;
    }
}
