//! The producer that calls `ssbroker.send` from T-SQL.

use super::{Error, Origin};
use crate::delivery::ledger::Sent;
use crate::delivery::scenario::Order;
use crate::delivery::world::{ORDER, TARGET};

/// Sends a wave in transactions of three orders, and rolls the second one back.
pub(super) async fn send(origin: &Origin, orders: &[&Order]) {
    let Origin { service, contract, .. } = origin;
    origin.world.ledger().errors.sharing_services.insert(service.clone());
    let size = if orders.len() > 10 { orders.len() } else { 3 };
    for (index, orders) in orders.chunks(size).enumerate() {
        let (end, outcome) =
            if index == 1 { ("ROLLBACK", Sent::RolledBack) } else { ("COMMIT", Sent::Accepted) };
        let mut script = "SET XACT_ABORT ON; DECLARE @body varbinary(max); BEGIN TRANSACTION;".to_owned();
        for order in orders {
            let key = order.key.map_or("NULL".to_owned(), |key| format!("N'{key}'"));
            script += &format!(
                "SET @body = CAST('{}' AS varbinary(max)); EXEC ssbroker.send N'{service}', N'{TARGET}', \
                 @body = @body, @contract = N'{contract}', @type = N'{ORDER}', @key = {key};",
                order.body()
            );
        }
        let sent = origin.world.application.execute(&(script + end), &[]).await;
        origin.note(orders, sent.map(|_| vec![outcome; orders.len()]).map_err(Error::from));
    }
}
