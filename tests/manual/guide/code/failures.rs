//! The handlers of "Failure handling".

pub(crate) mod idempotent {
    use std::path::PathBuf;

    use ssbroker::{Delivery, HandlerResult};

    pub(crate) async fn export(delivery: Delivery, folder: PathBuf) -> HandlerResult {
        let message = delivery.message();
        // Every attempt gets the same id, so it replaces the file. A random name would export the order twice.
        let id = format!("{}-{}", message.conversation, message.sequence_number);
        std::fs::write(folder.join(id), message.body.to_text()?)?;
        Ok(())
    }
}

pub(crate) mod outage {
    use std::path::Path;
    use std::time::Duration;

    use ssbroker::{HandlerError, HandlerResult};

    // Call this in the handler instead of `std::fs::write`.
    pub(crate) fn write_or_postpone(file: &Path, item: &str) -> HandlerResult {
        std::fs::write(file, item).map_err(|error| HandlerError::retry_after(Duration::from_secs(30), error))
    }
}
