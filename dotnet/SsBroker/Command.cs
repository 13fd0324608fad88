using System.Data;
using System.Data.Common;
using System.Diagnostics;

namespace SsBroker;

/// <summary>A procedure call or a statement, which runs on the caller's connection with any ADO.NET driver.</summary>
internal sealed class Command(string text, CommandType type = CommandType.StoredProcedure)
{
    private const string RequireTransaction = """
        IF @@TRANCOUNT = 0
            THROW 50000, N'The server has rolled back the TransactionScope, or it was completed without this connection.', 1;
        """;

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
            return await ExecuteInScopeAsync(connection, cancellationToken).ConfigureAwait(false);
        }
        await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await ExecuteInScopeAsync(connection, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await connection.CloseAsync().ConfigureAwait(false);
        }
    }

    private Task<bool> ExecuteInScopeAsync(DbConnection connection, CancellationToken cancellationToken) =>
        (Scopes.Join(connection) ? RequiringTransaction() : this).ExecuteAsync(connection, null, cancellationToken);

    /// <summary>
    /// Returns this call behind a check, in one request. After the server has rolled a scope back, SqlClient lets each further
    /// statement commit by itself.
    /// </summary>
    private Command RequiringTransaction()
    {
        var arguments = inputs.ConvertAll(it => $"{it.Name} = {it.Name}");
        if (Output is not null)
        {
            arguments.Add($"{Output} = {Output} OUTPUT");
        }
        var statement = type == CommandType.StoredProcedure ? $"EXEC {text} {string.Join(", ", arguments)};" : text;

        var command = new Command($"{RequireTransaction}\n{statement}", CommandType.Text) { Output = Output };
        command.inputs.AddRange(inputs);
        return command;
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
        if (command.CommandType == CommandType.Text && value is string or byte[])
        {
            // The server would otherwise compile the statement again for each length.
            parameter.Size = -1;
        }
        command.Parameters.Add(parameter);
        return parameter;
    }
}
