// Table-valued parameters as Microsoft's driver sends them: a DataTable, records with a default column, none.
using System;
using System.Data;
using Microsoft.Data.SqlClient;
using Microsoft.SqlServer.Server;

class Tables
{
    static void Main(string[] arguments)
    {
        var connection = new SqlConnection(arguments[0]);
        connection.Open();
        var table = new DataTable();
        table.Columns.Add("id", typeof(int));
        table.Columns.Add("note", typeof(string));
        table.Rows.Add(1, "one");
        table.Rows.Add(2, null);
        Call(connection, "dbo.show", table);
        Call(connection, "SELECT COUNT(*) FROM @lines", table);
        var record = new SqlDataRecord(
            new SqlMetaData("id", SqlDbType.Int, false, true, SortOrder.Ascending, 0),
            new SqlMetaData("note", SqlDbType.NVarChar, 20, true, false, SortOrder.Unspecified, -1));
        record.SetInt32(0, 3);
        Call(connection, "dbo.show", new[] { record });
        Call(connection, "SELECT COUNT(*) FROM @lines", null);
        table.Rows.Add(1, "again");
        Call(connection, "dbo.show", table);
        table.Columns.Add("more", typeof(int));
        Call(connection, "dbo.show", table);
    }

    static void Call(SqlConnection connection, string text, object lines)
    {
        var command = new SqlCommand(text, connection);
        var parameter = command.Parameters.Add("@lines", SqlDbType.Structured);
        parameter.Value = lines;
        if (text.StartsWith("SELECT")) parameter.TypeName = "dbo.lines";
        else command.CommandType = CommandType.StoredProcedure;
        try { Console.WriteLine(command.ExecuteScalar()); }
        catch (SqlException error) { Console.WriteLine("error " + error.Number); }
    }
}
