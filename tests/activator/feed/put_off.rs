//! Deferring a conversation group: other groups continue meanwhile, and the deferred group keeps its order.

use super::faults::{fed, handler};
use super::stage::{QUICK, Stage};
use crate::support::require;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_that_is_put_off_holds_up_no_other_and_keeps_its_order() {
    require!("python3");
    let stage = Stage::new().await;
    let put_off = stage.dialog().await;
    for text in ["bad", "behind it"] {
        stage.send_on(&put_off, text).await;
    }
    let later = "say(id=i, retry='4s') if m['attempt'] < 2 else \
                 [say(id=i, reply={'type': reply, 'body': {'text': text}}), say(id=i, done=True)]";
    let daemon =
        stage.python(&handler(later), &format!("{QUICK}\nmax = 1\nfeed = {{ attempts = 3, idle = \"1s\" }}"));
    crate::support::until("the handler has read the message", || !fed(&stage).is_empty()).await;
    for text in ["one", "two", "three"] {
        stage.send(text).await;
    }
    let texts: Vec<String> = stage.replies(5).await.into_iter().map(|(_, text)| text).collect();
    assert_eq!(texts, ["one", "two", "three", "bad", "behind it"]);
    stage.until(&stage.waiting_sql(), 0).await;
    assert!(stage.queue_is_on().await, "nothing of it counts as a roll back");
    daemon.stop().await;
}
