//! Connection URLs as other drivers write them.

use super::*;

/// Server, database, login and password.
fn read(url: &str) -> [String; 4] {
    let options = BrokerOptions::from_connection_string(url).unwrap_or_else(|error| panic!("{url}: {error}"));
    let Login::Sql { user, password } = &options.login else { panic!("{url}: {:?}", options.login) };
    let database = options.database().unwrap_or_default();
    [&options.describe_server(), database, user, password.expose()].map(str::to_owned)
}

#[test]
fn urls_with_properties_are_read_as_jdbc_and_prisma_read_them() {
    for (url, expected) in [
        ("jdbc:sqlserver://db:1500;databaseName=Shop;user=u;password=p", ["db:1500", "Shop", "u", "p"]),
        ("JDBC:SQLServer://db;user=u;password={a;b}}c};", ["db:1433", "", "u", "a;b}c"]),
        ("jdbc:sqlserver://db\\SALES;userName=u;password='p'", ["db\\SALES", "", "u", "'p'"]),
        ("jdbc:sqlserver://db\\SALES:1500;user=u;password==p", ["db:1500", "", "u", "=p"]),
        ("jdbc:sqlserver://;serverName=db;instanceName=SALES;user=u", ["db\\SALES", "", "u", ""]),
        ("jdbc:sqlserver://;serverName=::1;portNumber=1500;user=u", ["::1:1500", "", "u", ""]),
        ("jdbc:sqlserver://db:1500;user=u@db;password=p@s/s?%41", ["db:1500", "", "u@db", "p@s/s?%41"]),
        (
            "sqlserver://db:1500;database=Shop;user={a/b};password={p:w;};schema=dbo",
            ["db:1500", "Shop", "a/b", "p:w;"],
        ),
    ] {
        assert_eq!(read(url), expected, "{url}");
    }
}

#[test]
fn urls_with_a_login_are_read_as_sqlalchemy_go_and_node_read_them() {
    for (url, expected) in [
        ("mssql://u:p@db/Shop", ["db:1433", "Shop", "u", "p"]),
        (" mssql://u%40x:p%40%2F%C3%B6+@db:1500/My%20Shop\n", ["db:1500", "My Shop", "u@x", "p@/ö+"]),
        (
            "mssql+pyodbc://u:p@db:1500/Shop?driver=ODBC+Driver+18+for+SQL+Server",
            ["db:1500", "Shop", "u", "p"],
        ),
        (
            "mssql+pyodbc:///?odbc_connect=Server%3Ddb%3BUID%3Du%3BPWD%3D%7Ba%3Bb%7D",
            ["db:1433", "", "u", "a;b"],
        ),
        ("mssql://u:p@db/SALES/Shop", ["db\\SALES", "Shop", "u", "p"]),
        ("mssql://u:p@[::1]:1500", ["::1:1500", "", "u", "p"]),
        ("sqlserver://u:p@db:1500?database=Shop&connection+timeout=30", ["db:1500", "Shop", "u", "p"]),
        ("sqlserver://u:p@db/SALES?database=Shop", ["db\\SALES", "Shop", "u", "p"]),
        ("sqlserver://u:p@db:1500/Shop", ["db:1500", "Shop", "u", "p"]),
        ("sqlserver://db?user+id=u@x&password=p%26", ["db:1433", "", "u@x", "p&"]),
        // Characters that should have been encoded, where only one reading is possible.
        ("mssql://u:p@ss:w#rd100%@db/Shop", ["db:1433", "Shop", "u", "p@ss:w#rd100%"]),
        ("mssql://u:a/b?c=d;e@db/Shop", ["db:1433", "Shop", "u", "a/b?c=d;e"]),
    ] {
        assert_eq!(read(url), expected, "{url}");
    }
}

#[test]
fn the_settings_of_a_url_take_effect_and_encryption_stays_the_default() {
    let options = |url: &str| BrokerOptions::from_connection_string(url).unwrap();
    let plain = options("mssql://u:p@db");
    assert_eq!((plain.encryption, plain.trust_server_certificate), (Encryption::Required, false));
    assert_eq!(options("sqlserver://u:p@db?encrypt=disable").encryption, Encryption::Never);
    assert!(options("mssql://u:p@db?TrustServerCertificate=yes").trust_server_certificate);
    assert!(
        options("jdbc:sqlserver://db;integratedSecurity=true;authenticationScheme=JavaKerberos")
            .login
            .is_integrated()
    );
    let azure = options(
        "jdbc:sqlserver://db:1433;database=Shop;user=u@db;password=p;encrypt=strict;trustServerCertificate=false;\
         hostNameInCertificate=*.example.com;loginTimeout=30;queryTimeout=-1;sendStringParametersAsUnicode=false;\
         trustStore=/etc/trust.jks;trustStorePassword=changeit",
    );
    assert_eq!((azure.encryption, azure.connect_timeout), (Encryption::Strict, Duration::from_secs(30)));
    let [remark] = azure.remarks() else { panic!("{:?}", azure.remarks()) };
    assert!(remark.contains("'trustStore'") && remark.contains("'ServerCertificate'"), "{remark}");
}

#[test]
fn a_url_that_cannot_be_read_is_named_as_one_with_what_to_write() {
    for (url, advice) in [
        ("jdbc:jtds:sqlserver://db/Shop", "URL is not supported, only jdbc:sqlserver://"),
        ("postgres://u:p@db/Shop", "or write Server=HOST,PORT;"),
        ("mssql://u:p@ss/word@db/Shop", "write @ as %40"),
        ("mssql://u:p@db:port/Shop", "URL: the port is not a number"),
        ("sqlserver://u:p@db/Shop", "?instance=NAME or ?database=NAME"),
        ("jdbc:sqlserver://db;user=u;encript=true", "'encript' is not known; did you mean 'encrypt'?"),
        (
            "jdbc:sqlserver://db;user=u;password=p;encript=true",
            "setting 3 is not known; did you mean 'encrypt'?",
        ),
    ] {
        let error = BrokerOptions::from_connection_string(url).unwrap_err().to_string();
        assert!(error.contains(advice), "{url}: {error}");
    }
}

#[test]
fn an_embedded_password_is_read_back_unchanged_in_every_form() {
    for (before, after) in [
        ("Server=db;User ID=u;Password=", ";Database=Shop"),
        ("Server=db;UID=u;PWD=", ";Driver={ODBC Driver 18 for SQL Server}"),
        ("jdbc:sqlserver://db;user=u;password=", ""),
        ("mssql://u:", "@db/Shop"),
        ("sqlserver://db?user=u&password=", "&database=Shop"),
    ] {
        for password in ["plain", "a;b=c", "{a}}'\"", " @:/?#%41&+ö ", "=x"] {
            let text = format!("{before}{}{after}", embed_value(before, password, after).unwrap());
            assert_eq!(read(&text)[3], password, "{text}");
        }
    }
}
