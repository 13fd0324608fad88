//! Recognises the server's error for a missing table of the library, and says how to create the table.

use super::server_codes::OBJECT_NOT_FOUND;
use super::server_error::ServerError;

/// The command that creates all tables of the library.
pub(crate) const CREATE_TABLES: &str = "`ssbroker setup print tables | ssbroker setup run -`";

/// The tables in the schema `ssbroker`, each with its script in `sql/`.
const TABLES: [(&str, &str); 15] = [
    ("attempts", "05-dead-letters.sql"),
    ("dead_letters", "05-dead-letters.sql"),
    ("unsent", "05-unsent.sql"),
    ("sent_messages", "07-sending.sql"),
    ("delayed_messages", "08-delayed-messages.sql"),
    ("waiters", "09-waiters.sql"),
    ("waiter_messages", "09-waiters.sql"),
    ("retries", "10-retries.sql"),
    ("work_items", "11-work-items.sql"),
    ("job_queues", "12-job-control.sql"),
    ("finished_jobs", "12-job-control.sql"),
    ("dead_jobs", "12-job-control.sql"),
    ("handled_messages", "12-handled-messages.sql"),
    ("runs", "13-runs.sql"),
    ("leases", "14-leases.sql"),
];

/// The text for an error about a missing table of the library; `None` for any other error.
pub(super) fn explain(error: &ServerError) -> Option<String> {
    if error.number != OBJECT_NOT_FOUND {
        return None;
    }
    // The words and the quotes around the name depend on the language of the login.
    let (_, rest) = error.message.split_once("ssbroker.")?;
    let name = rest.split(|character: char| !character.is_alphanumeric() && character != '_').next()?;
    let (table, script) = TABLES.iter().find(|(table, _)| *table == name)?;
    Some(format!(
        "the table ssbroker.{table} does not exist in this database; create it with {CREATE_TABLES}, \
         Broker::ensure_tables or sql/{script}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_of_the_scripts_is_reported_with_its_script() {
        let mut seen = 0;
        for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/sql")).unwrap() {
            let entry = entry.unwrap();
            if entry.path().is_dir() {
                continue;
            }
            let script = std::fs::read_to_string(entry.path()).unwrap();
            for rest in script.split("CREATE TABLE [ssbroker].[").skip(1) {
                let table = rest.split(']').next().unwrap();
                // That script repeats the table, so that it can run alone.
                if table == "unsent" && entry.file_name() == "07-sending.sql" {
                    continue;
                }
                let error = ServerError::new(208, format!("Ungültiger Objektname \"ssbroker.{table}\"."));
                let text = explain(&error).unwrap_or_else(|| panic!("{table} is not known"));
                assert!(text.ends_with(entry.file_name().to_str().unwrap()), "{text}");
                seen += 1;
            }
        }
        assert_eq!(seen, TABLES.len());
    }

    #[test]
    fn other_objects_and_other_errors_are_left_alone() {
        assert_eq!(explain(&ServerError::new(208, "Invalid object name 'ssbroker.runs_queue'.")), None);
        assert_eq!(explain(&ServerError::new(229, "Permission denied on 'ssbroker.runs'.")), None);
    }
}
