//! The warning of `send --lines --conversation` that other code may end that dialog before all its lines are read.

use crate::admin::destinations::Destination;
use crate::cli::terminal;
use crate::client::Broker;

/// Warns unless the target is shared. A failed check only warns too, because the lines may still be sent.
pub(super) async fn warn(broker: &Broker, destination: &Destination) {
    let to = &destination.to;
    match broker.admin().reader_of_service(to).await {
        Ok(target) if target.is_shared() => {}
        Ok(target) => {
            let reader = target
                .procedure
                .map_or_else(|| "its reader".to_owned(), |name| format!("its activation procedure {name}"));
            terminal::remark(format_args!(
                "warning: all lines to {to} share one dialog, and {reader} may end it. Ending the conversation deletes \
                 its unread messages; to avoid that, replace --conversation by the two services"
            ));
        }
        Err(error) => terminal::remark(format_args!(
            "warning: cannot check whether the reader of {to} may end the dialog of these lines: {error}"
        )),
    }
}
