//! Reads the queue and its settings from the metadata of a ScaledObject.
//!
//! Pure. KEDA passes everything below `metadata`, including its own keys.

use crate::activator::text::nearest::nearest;
use crate::client::{QueueLocation, QueueName};
use std::collections::{BTreeSet, HashMap};

/// Name of the queue, with its schema.
const QUEUE: &str = "queue";
/// Its database, if it is not that of the connection.
const DATABASE: &str = "database";
/// The target number of messages for each replica.
const PER_REPLICA: &str = "messagesPerReplica";
const DEFAULT_PER_REPLICA: i64 = 10;
/// The queue is active while it has more messages than this.
const THRESHOLD: &str = "activationThreshold";
const KEYS: [&str; 4] = [QUEUE, DATABASE, PER_REPLICA, THRESHOLD];
/// The keys of KEDA's triggers `external` and `external-push`.
const KEYS_OF_KEDA: [&str; 8] = [
    "caCert",
    "enableTLS",
    "metricName",
    "scalerAddress",
    "tlsCertFile",
    "tlsClientCert",
    "tlsClientKey",
    "unsafeSsl",
];
/// Words in the keys of other scalers, such as `queueLength`, and our key for the same purpose. The first match counts.
const WORDS: [(&str, &str); 8] = [
    ("activation", THRESHOLD),
    ("length", PER_REPLICA),
    ("message", PER_REPLICA),
    ("replica", PER_REPLICA),
    ("target", PER_REPLICA),
    ("threshold", THRESHOLD),
    ("queue", QUEUE),
    ("database", DATABASE),
];

/// The settings of one ScaledObject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Wanted {
    pub(super) queue: QueueLocation,
    pub(super) messages_per_replica: i64,
    pub(super) activation_threshold: u64,
}

/// Parses the metadata. An error says what is wrong and how to fix it.
pub(super) fn read(metadata: &HashMap<String, String>) -> Result<Wanted, String> {
    for written in unknown_keys(metadata) {
        check_spelling(written)?;
    }
    let name =
        metadata.get(QUEUE).map(|name| name.trim()).filter(|name| !name.is_empty()).ok_or_else(|| {
            format!(
                "metadata: '{QUEUE}' is missing, the name of the queue with its schema, as in dbo.OrderQueue"
            )
        })?;
    let name = QueueName::new(name).map_err(|error| format!("metadata: {QUEUE}: {error}"))?;
    let queue = match metadata.get(DATABASE).map(|name| name.trim()).filter(|name| !name.is_empty()) {
        Some(database) => QueueLocation::in_database(database, name),
        None => name.into(),
    };
    Ok(Wanted {
        queue,
        messages_per_replica: number(metadata, PER_REPLICA, 1)?.unwrap_or(DEFAULT_PER_REPLICA),
        activation_threshold: number(metadata, THRESHOLD, 0)?.unwrap_or(0).unsigned_abs(),
    })
}

/// The keys that mean nothing to the scaler or to KEDA, in alphabetical order.
pub(super) fn unknown_keys(metadata: &HashMap<String, String>) -> BTreeSet<&str> {
    let is_known = |key: &str| KEYS.contains(&key) || KEYS_OF_KEDA.contains(&key) || key.ends_with("FromEnv");
    metadata.keys().map(String::as_str).filter(|key| !is_known(key)).collect()
}

/// Rejects an unknown key that resembles one of ours. Any other key is allowed, because KEDA may add some.
fn check_spelling(written: &str) -> Result<(), String> {
    let letters = plain(written);
    if let Some(key) = KEYS.iter().find(|key| plain(key) == letters) {
        return Err(format!("metadata: '{written}' is written {key}"));
    }
    let by_word = || WORDS.iter().find(|(word, _)| letters.contains(word)).map(|(_, key)| *key);
    match by_word().or_else(|| nearest(&letters, KEYS)) {
        Some(key) => Err(format!(
            "metadata: unknown key '{written}'; did you mean {key}? The keys are {}",
            KEYS.join(", ")
        )),
        None => Ok(()),
    }
}

fn number(metadata: &HashMap<String, String>, key: &str, least: i64) -> Result<Option<i64>, String> {
    let Some(written) = metadata.get(key) else { return Ok(None) };
    let number = written.trim().parse().ok().filter(|number| (least..=1_000_000_000).contains(number));
    number.map(Some).ok_or_else(|| {
        format!("metadata: {key}: '{written}' is not a whole number from {least} to 1000000000, as in \"10\"")
    })
}

/// Normalizes a key to lowercase letters and digits.
fn plain(key: &str) -> String {
    key.chars().filter(|c| c.is_alphanumeric()).collect::<String>().to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::{Wanted, read};

    fn of(keys: &[(&str, &str)]) -> Result<Wanted, String> {
        read(&keys.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect())
    }

    #[test]
    fn a_queue_is_enough_and_the_keys_of_keda_do_not_matter() {
        let wanted = of(&[("scalerAddress", "ssbroker-scaler:9466"), ("queue", "dbo.Orders")]).unwrap();
        assert_eq!((wanted.queue.quoted(), wanted.messages_per_replica), ("[dbo].[Orders]".to_owned(), 10));
        let wanted =
            of(&[("queue", "[a.b].[c]"), ("database", "Sales"), ("messagesPerReplica", "3")]).unwrap();
        assert_eq!((wanted.queue.quoted(), wanted.messages_per_replica), ("[Sales].[a.b].[c]".to_owned(), 3));
    }

    #[test]
    fn a_misspelt_key_is_rejected_with_the_key_that_was_meant() {
        for (written, meant) in [
            ("messagePerReplica", "messagesPerReplica"),
            ("mesagesPerReplika", "messagesPerReplica"),
            ("queueLength", "messagesPerReplica"),
            ("activationQueueLength", "activationThreshold"),
            ("activatonTreshold", "activationThreshold"),
            ("databse", "database"),
            ("queueName", "queue"),
            ("qeue", "queue"),
        ] {
            let error = of(&[(written, "1")]).unwrap_err();
            assert!(error.contains(&format!("'{written}'; did you mean {meant}?")), "{error}");
        }
    }

    #[test]
    fn the_keys_of_keda_and_keys_that_resemble_none_of_ours_are_accepted() {
        for key in super::KEYS_OF_KEDA.into_iter().chain(["queueFromEnv", "team"]) {
            assert_eq!(of(&[("queue", "dbo.q"), (key, "x")]).unwrap().activation_threshold, 0, "{key}");
        }
    }

    #[test]
    fn what_is_wrong_is_told_with_what_to_write() {
        for (keys, reason) in [
            (&[][..], "'queue' is missing"),
            (&[("queue", " ")], "'queue' is missing"),
            (&[("queue", "a.b.c")], "more than two parts"),
            (&[("Queue", "dbo.q")], "'Queue' is written queue"),
            (&[("queue", "dbo.q"), ("messages_per_replica", "1")], "is written messagesPerReplica"),
            (&[("queue", "dbo.q"), ("messagesPerReplica", "0")], "'0' is not a whole number from 1"),
            (&[("queue", "dbo.q"), ("activationThreshold", "-1")], "'-1' is not a whole number from 0"),
            (&[("queue", "dbo.q"), ("messagesPerReplica", "many")], "'many' is not a whole number from 1"),
        ] {
            let told = of(keys).unwrap_err();
            assert!(told.contains(reason), "{told}");
        }
    }
}
