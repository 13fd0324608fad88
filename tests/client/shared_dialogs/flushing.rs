//! `flush` and `close` claim only what the login can know.

use ssbroker::client::Table;
use ssbroker::client::sending::PoolOptions;
use ssbroker::{Body, ErrorKind};

use super::{OPEN_DIALOGS, Shop};
use crate::support::Log;

const MINIMAL: &str = "GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app; \
                       GRANT RECEIVE ON dbo.Web TO app; GRANT SEND ON SERVICE::orders TO public;";
const ADVICE: &str = "add its user to the role ssbroker_sender";

#[tokio::test(start_paused = true)]
async fn a_login_that_cannot_see_pending_messages_is_warned_once_and_ends_no_dialog() {
    let (shop, log) = (Shop::start(&[Table::Sending]).await, Log::capture());
    let sender = shop.log_in(MINIMAL).await.sender("web", "orders");
    for key in 0..5 {
        sender.key(key).send("DEFAULT", "order").await.unwrap();
    }
    let open = shop.count(OPEN_DIALOGS).await;
    // The target is in this database, and its endpoints show that everything has arrived.
    sender.flush().await.unwrap();
    sender.close().await.unwrap();
    assert_eq!((shop.count(OPEN_DIALOGS).await, log.lines_with(ADVICE).len()), (open, 1));

    shop.run("GRANT EXECUTE ON ssbroker.count_pending TO app").await;
    sender.close().await.unwrap();
    assert_eq!(shop.count(OPEN_DIALOGS).await, 0);
}

#[tokio::test(start_paused = true)]
async fn delivery_to_another_database_is_unknown_without_the_permission() {
    for options in [PoolOptions::default(), PoolOptions::default().try_end_of_stream("DEFAULT").unwrap()] {
        let shop = Shop::start(&[Table::Sending]).await;
        let far = shop.server.create_database("Far").await;
        far.batch(
            "CREATE QUEUE q; CREATE SERVICE far ON QUEUE q ([DEFAULT]); GRANT SEND ON SERVICE::far TO public",
        )
        .await
        .unwrap();
        shop.run("ALTER DATABASE Shop SET TRUSTWORTHY ON").await;
        let sender = shop.log_in(MINIMAL).await.dialog_pool(options).unwrap().sender("web", "far");
        shop.server.emulator.faults().withhold_acknowledgements();
        sender.send("DEFAULT", "order").await.unwrap();
        for error in [sender.flush().await.unwrap_err(), sender.close().await.unwrap_err()] {
            assert!(
                error.kind() == ErrorKind::PendingUnknown && error.to_string().contains(ADVICE),
                "{error}"
            );
        }
        assert_eq!(shop.count(OPEN_DIALOGS).await, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_library_and_the_procedure_send_the_same_xml_fragments() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    shop.run("CREATE MESSAGE TYPE x VALIDATION = WELL_FORMED_XML; CREATE CONTRACT c (x SENT BY ANY); ALTER SERVICE orders (ADD CONTRACT c)").await;
    let sender = shop.admin.sender("web", "orders").contract("c");
    let fragments = ["<a/><b/>", "<a/>text", "text", "<![CDATA[<]]><a/>", "<!-- a comment -->"];
    let malformed = ["<a/><b>", "</a><a>", "Tom & Jerry"].map(Body::utf8);
    let cases = fragments.map(|text| (Body::utf8(text), true)).into_iter();
    for (body, is_fragment) in
        cases.chain(malformed.into_iter().chain([Body::utf16("text")]).map(|body| (body, false)))
    {
        let call = "EXEC ssbroker.send N'web', N'orders', @body = @P1, @contract = N'c', @type = N'x'";
        let by_procedure = shop.admin.execute(call, &[body.as_bytes().into()]).await;
        let by_library = sender.send("x", body.clone()).await;
        assert_eq!((by_library.is_ok(), by_procedure.is_ok()), (is_fragment, is_fragment), "{body:?}");
    }
    sender.flush().await.unwrap();
    assert_eq!(shop.count("Orders WHERE message_type_name = N'x'").await, 2 * fragments.len() as i32);
}
