using System.Data;
using System.Text.RegularExpressions;

namespace SsBroker;

/// <summary>The rows of one queue in <c>ssbroker.handled_messages</c>.</summary>
internal sealed partial class HandledJobs(string queue)
{
    private const int KeepDays = 30;

    // The package has no connection of its own, so old rows are removed in the transactions of handlers. The first
    // call and every hundredth remove up to a thousand, which is faster than rows are added and escalates no lock.
    private const int CallsPerCleanup = 100;
    private const int RowsPerCleanup = 1000;

    private const string NamePart = @"(?:\[(?<part>(?:[^\]]|\]\]){1,128})\]|(?<part>[^\[\].\s]{1,128}))";

    // The driver runs this in sp_executesql, which restores the caller's XACT_ABORT afterwards.
    private const string Sql = """
        SET XACT_ABORT OFF;
        DECLARE @queue_name nvarchar(300) = @queue;
        SET @is_new = 1;
        BEGIN TRY
            INSERT INTO [ssbroker].[handled_messages] (queue_name, message_id, handled)
            VALUES (@queue_name, @id, SYSUTCDATETIME());
        END TRY
        BEGIN CATCH
            IF ERROR_NUMBER() NOT IN (2601, 2627) OR XACT_STATE() <> 1 THROW;
            SET @is_new = 0;
        END CATCH;
        -- READCOMMITTEDLOCK allows READPAST under SERIALIZABLE too, so handlers do not wait for each other here.
        -- Without the index hint, TOP can lead to a scan of all rows of the queue.
        IF @is_new = 1 AND @remove > 0
            DELETE TOP (@remove) old FROM [ssbroker].[handled_messages] AS old
                WITH (READCOMMITTEDLOCK, READPAST, ROWLOCK, INDEX ([ix_handled_messages_handled]))
            WHERE queue_name = @queue_name AND handled < DATEADD(day, -@keep_days, SYSUTCDATETIME());
        """;

    private readonly string quotedQueue = Quote(queue);
    private long calls = -1;

    /// <summary>Returns the command that records a job. Its result is whether the job is new.</summary>
    public Command Record(Guid id) => new Command(Sql, CommandType.Text) { Output = "@is_new" }
        .With("@queue", quotedQueue)
        .With("@id", id)
        .With("@keep_days", KeepDays)
        .With("@remove", Interlocked.Increment(ref calls) % CallsPerCleanup == 0 ? RowsPerCleanup : 0);

    /// <summary>Writes the name as Rust workers do, so that both find the same rows.</summary>
    private static string Quote(string queue) => QueueName().Match(queue) is { Success: true } match
        ? string.Join('.', match.Groups["part"].Captures.Select(part => $"[{part.Value}]"))
        : throw new InvalidOperationException($"SsBroker:Queue is \"{queue}\". Write the schema and the name, as in dbo.mail_queue.");

    [GeneratedRegex($@"\A{NamePart}\.{NamePart}\z")]
    private static partial Regex QueueName();
}
