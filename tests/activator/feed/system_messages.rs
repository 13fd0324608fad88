//! With `system = true`, a handled Error message shows that the failed ones were no outage.

use super::stage::{QUICK, Stage};

/// Fails every second message.
const HANDLER: &str = r#"
read -r hello
id=0
while read -r line; do
    id=$((id + 1))
    if [ $((id % 2)) = 0 ]; then decision='"done": true'; else decision='"fail": "too long"'; fi
    echo "{\"id\": $id, $decision}"
done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn error_messages_that_fail_between_handled_ones_do_not_pause_the_feed() {
    let stage = Stage::new().await;
    let mut dialogs = Vec::new();
    for _ in 0..12 {
        dialogs.push(stage.send("opening").await);
        stage.objects.take(&stage.objects.target_queue).await;
    }
    for dialog in dialogs {
        dialog.end_with_error(7, "cancelled").await.unwrap();
    }

    let script = stage.file("handler.sh");
    std::fs::write(&script, HANDLER).unwrap();
    let keys = format!("{QUICK}\nmax = 1\nfeed = {{ system = true, attempts = 1 }}");
    let daemon = stage.daemon("sh", &[script.to_str().unwrap()], &keys);
    stage.until(&stage.waiting_sql(), 0).await;
    daemon.stop().await;

    // A paused feed would count no attempt after the fourth.
    assert_eq!(stage.number("SELECT COUNT(*) AS n FROM [ssbroker].[dead_letters]").await, 6);
}
