// Keeps a copy of the watched table dbo.Orders in dbo.OrdersCopy, and exits when no event has come for five seconds.
//
// usage: KeepCopy CONNECTION_STRING
using System.Collections.Generic;
using System.Text.Json;
using Microsoft.Data.SqlClient;

internal static class KeepCopy
{
    private const string Receive = @"WAITFOR (RECEIVE TOP (100) message_type_name, CAST(message_body AS nvarchar(max))
        FROM ssbroker_watch.Orders), TIMEOUT 5000;";

    // OrdersVersions has the seq of each key's last event, also for deleted rows. Its row without an id stands for the last `t`.
    // Its id gets the type and the collation of the copy's id, and NULLIF makes it nullable.
    // The lock keeps other processes from writing between a comparison and its change.
    private const string Prepare = @"DECLARE @outcome int;
        EXEC @outcome = sp_getapplock N'dbo.OrdersCopy', 'Exclusive';
        IF @outcome < 0 THROW 50000, N'The copy cannot be locked.', 1;
        IF OBJECT_ID(N'dbo.OrdersVersions') IS NULL
        BEGIN
            SELECT TOP (0) NULLIF(id, id) AS id, CAST(0 AS bigint) AS seq INTO dbo.OrdersVersions FROM dbo.OrdersCopy;
            CREATE UNIQUE CLUSTERED INDEX ix_OrdersVersions ON dbo.OrdersVersions (id);
        END;";

    // A late event changes nothing, and a late `t` deletes only the older rows.
    private const string Reload = @"IF EXISTS (SELECT 1 FROM dbo.OrdersVersions WHERE id IS NULL AND seq >= @seq) RETURN;
        DELETE FROM dbo.OrdersVersions WHERE seq < @seq;
        DELETE c FROM dbo.OrdersCopy AS c WHERE NOT EXISTS (SELECT 1 FROM dbo.OrdersVersions AS v WHERE v.id = c.id);
        INSERT INTO dbo.OrdersVersions (id, seq) VALUES (NULL, @seq);";

    private const string Change = @"IF EXISTS (SELECT 1 FROM dbo.OrdersVersions WHERE (id = @id OR id IS NULL) AND seq >= @seq) RETURN;
        DELETE FROM dbo.OrdersVersions WHERE id = @id;
        INSERT INTO dbo.OrdersVersions (id, seq) VALUES (@id, @seq);
        DELETE FROM dbo.OrdersCopy WHERE id = @id;
        IF @op <> N'd' INSERT INTO dbo.OrdersCopy (id, json) VALUES (@id, @json);";

    private static void Main(string[] args)
    {
        using (var connection = new SqlConnection(args[0]))
        {
            connection.Open();
            while (ApplyBatch(connection)) { }
        }
    }

    // The events leave the queue in the transaction that applies them, so each takes effect once.
    private static bool ApplyBatch(SqlConnection connection)
    {
        using (var transaction = connection.BeginTransaction())
        {
            var events = new List<string>();
            var received = false;
            using (var reader = new SqlCommand(Receive, connection, transaction).ExecuteReader())
            {
                while (reader.Read())
                {
                    received = true;
                    // Other types are Service Broker's own messages. The pump ends the conversations.
                    if (reader.GetString(0) == "DEFAULT") events.Add(reader.GetString(1));
                }
            }
            if (events.Count > 0) new SqlCommand(Prepare, connection, transaction).ExecuteNonQuery();
            foreach (var text in events)
            {
                using (var json = JsonDocument.Parse(text)) Apply(json.RootElement, transaction);
            }
            transaction.Commit();
            return received;
        }
    }

    private static void Apply(JsonElement change, SqlTransaction transaction)
    {
        var op = change.GetProperty("op").GetString();
        var command = new SqlCommand(op == "t" ? Reload : Change, transaction.Connection, transaction);
        command.Parameters.AddWithValue("@seq", change.GetProperty("source").GetProperty("seq").GetInt64());
        if (op != "t")
        {
            var row = change.GetProperty(op == "d" ? "before" : "after");
            command.Parameters.AddWithValue("@op", op);
            // The server converts the text and compares the keys, so 'Ann' and 'ann ' are one row wherever they are in the table.
            command.Parameters.AddWithValue("@id", row.GetProperty("id").ToString());
            command.Parameters.AddWithValue("@json", row.GetRawText());
        }
        command.ExecuteNonQuery();
    }
}
