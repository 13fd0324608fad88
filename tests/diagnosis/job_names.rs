//! `doctor` takes and suggests the short name of a job queue, unless another queue has that name.

use crate::pump::stage::Stage;

#[tokio::test(start_paused = true)]
async fn the_short_name_is_used_until_another_queue_has_it() {
    let stage = Stage::start().await;
    stage.broker.job_queue("mail").create().await.unwrap();
    stage.sql("EXEC ssbroker.set_jobs N'dbo.mail_queue', @paused = 1;").await;

    let output = stage.run_with(&["doctor", "--queue", "mail"], "").await;
    assert!(String::from_utf8_lossy(&output.stdout).contains("ssbroker jobs resume mail "), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("dbo.mail_queue"), "{output:?}");

    stage.sql("CREATE QUEUE dbo.mail;").await;
    assert!(!stage.succeed(&["doctor", "--queue", "mail"]).await.contains("jobs-paused"));
    assert!(stage.succeed(&["doctor"]).await.contains("ssbroker jobs resume dbo.mail_queue "));
}
