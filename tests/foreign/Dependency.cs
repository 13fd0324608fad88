// SqlDependency as its manual page shows it: Start, a query with a dependency, OnChange, Stop. What each event
// says goes to standard output.
using System;
using System.Data;
using System.Threading;
using Microsoft.Data.SqlClient;

class Dependency
{
    static int Main(string[] arguments)
    {
        string server = arguments[0];
        SqlDependency.Start(server);
        using (var connection = new SqlConnection(server))
        {
            connection.Open();
            Watch(connection, "SELECT id FROM dbo.stock WHERE id > @least", "INSERT dbo.stock VALUES (2)");
            Watch(connection, "SELECT id FROM dbo.stock WHERE id > @least", "DELETE dbo.stock WHERE id = 2");
            Watch(connection, "SELECT * FROM dbo.stock WHERE id > @least", "");
            UntilListening(connection);
        }
        SqlDependency.Stop(server);
        return 0;
    }

    // Stop cancels the listener's command, and skips the clean-up silently if that fails. So it is called only
    // when the listener is waiting again.
    static void UntilListening(SqlConnection connection)
    {
        var waiting = new SqlCommand(
            "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE wait_type = N'BROKER_RECEIVE_WAITFOR'", connection);
        for (int seen = 0, polls = 0; seen < 3; polls++)
        {
            if (polls == 600)
                throw new TimeoutException("the listener does not wait for notifications");
            Thread.Sleep(50);
            seen = (int)waiting.ExecuteScalar() > 0 ? seen + 1 : 0;
        }
    }

    static void Watch(SqlConnection connection, string query, string change)
    {
        var command = new SqlCommand(query, connection);
        command.Parameters.Add("@least", SqlDbType.Int).Value = 0;
        var told = new ManualResetEvent(false);
        string notification = "nothing was told";
        new SqlDependency(command).OnChange += (sender, note) =>
        {
            // An invalid query is reported at once, possibly before its rows have been printed.
            notification = note.Type + " " + note.Source + " " + note.Info;
            told.Set();
        };
        using (var reader = command.ExecuteReader())
            while (reader.Read())
                Console.WriteLine("row " + reader.GetInt32(0));
        if (change != "")
            new SqlCommand(change, connection).ExecuteNonQuery();
        told.WaitOne(TimeSpan.FromSeconds(30));
        Console.WriteLine(notification);
    }
}
