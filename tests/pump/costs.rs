//! Upper bounds for the statements of a send. `cargo bench --bench costs` prints all counts.

use std::time::Duration;

use ssbroker::Broker;
use ssbroker::client::Topology;
use ssbroker::testing::TestBroker;

const OBJECTS: &str = "CREATE QUEUE replies; CREATE SERVICE [//mail/client] ON QUEUE replies;
    CREATE QUEUE mail_queue; CREATE SERVICE [//mail/service] ON QUEUE mail_queue ([DEFAULT]);";
const SENDS: u64 = 100;

#[tokio::test(start_paused = true)]
async fn a_send_to_a_recorded_target_runs_few_statements() {
    let server = TestBroker::start(&Topology::new(), OBJECTS).await.unwrap();
    let caller =
        Broker::connect(&format!("{};Application Name=caller", server.connection_string())).await.unwrap();
    let statements =
        || ["caller", "internal activation"].map(|name| server.emulator().work_counters(name).statements);
    let send_all = async |arguments: &str| {
        let sql = format!(
            "DECLARE @n int = 0; BEGIN TRANSACTION; WHILE @n < {SENDS} BEGIN SET @n += 1;
            EXEC ssbroker.send N'//mail/client', N'//mail/service', {arguments}; END; COMMIT;"
        );
        caller.batch(&sql).await.unwrap();
        tokio::time::sleep(Duration::from_secs(2)).await;
    };

    for (arguments, max_of_caller, max_of_pump) in [("N'x'", 5, 1), ("N'x', @key = @n", 4, 5)] {
        // The first sends open the dialogs.
        send_all(arguments).await;
        let before = statements();
        send_all(arguments).await;

        // The division drops the work that the sends share.
        let [of_caller, of_pump] = [0, 1].map(|part| (statements()[part] - before[part]) / SENDS);
        assert!((1..=max_of_caller).contains(&of_caller), "{arguments}: {of_caller} in the caller's session");
        assert!(of_pump <= max_of_pump, "{arguments}: {of_pump} in the pump");
    }

    let all_arrived = format!("SELECT 1 FROM mail_queue HAVING COUNT(*) = 4 * {SENDS};");
    assert!(server.batch(&all_arrived).await.unwrap().first_row().is_some());
}
