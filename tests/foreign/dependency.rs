//! SqlDependency of Microsoft's unmodified driver: its queue, timer and messages, and the events that it raises.

use super::dotnet::DotNet;
use crate::support::Embedded;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sql_dependency_tells_of_changes() {
    let Some(dotnet) = DotNet::installed() else { return };
    let embedded = Embedded::start().await;
    let broker = embedded.create_database("shop").await;
    broker.batch("CREATE TABLE dbo.stock (id int PRIMARY KEY); INSERT dbo.stock VALUES (1);").await.unwrap();

    let lines = dotnet.run(include_str!("Dependency.cs"), &embedded, "shop").await;
    let expected = [
        "row 1",
        "Change Data Insert",
        "row 1",
        "row 2",
        "Change Data Delete",
        "row 1",
        "Subscribe Statement Invalid",
    ];
    assert_eq!(lines, expected);
    let left = "SELECT COUNT(*) AS n FROM sys.services WHERE name LIKE 'SqlQueryNotificationService%'";
    let left: Option<i32> =
        broker.execute(left, &[]).await.unwrap().first_row().and_then(|row| row.get("n").unwrap());
    assert_eq!(left, Some(0), "Stop removes what Start made");
}
