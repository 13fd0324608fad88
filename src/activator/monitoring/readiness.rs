//! Decides whether the activator could handle a message now, for `/readyz`.
//!
//! Pure. A problem of this machine or of a notification service always makes the activator not ready. A problem
//! of one queue does so only if it leaves no application that works: replacing the activator would not fix it.

use super::status::{Blocks, ListenerState, PairRole, PairStatus, Status, WarningId};

/// A warning, or a finding of the standby's check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Problem {
    /// The name of an application or a notification service.
    pub(crate) subject: String,
    pub(crate) id: String,
    pub(crate) text: String,
}

/// What readiness depends on besides the status.
#[derive(Debug, Clone, Default)]
pub(crate) struct Facts {
    /// The names of the enabled applications.
    pub(crate) enabled: Vec<String>,
    /// The applications whose queue was not found on any server by polling.
    pub(crate) without_queue: Vec<String>,
    /// What would block a standby after a takeover; `None` until it has checked.
    pub(crate) standby_problems: Option<Vec<Problem>>,
}

/// Returns the text for a ready activator, or every reason why it is not ready.
pub(crate) fn judge(status: &Status, facts: &Facts) -> Result<String, Vec<String>> {
    let standby = status.pair.as_ref().filter(|pair| pair.role == PairRole::Standby);
    let (mut reasons, problems) = match standby {
        Some(pair) => of_standby(pair, facts),
        None => of_active(status, facts),
    };
    let warnings = status.apps.iter().flat_map(|app| &app.warnings);
    reasons.extend(warnings.filter(|one| one.blocks() == Blocks::Activator).map(|one| one.text.clone()));
    let is_blocked = |app: &String| problems.iter().any(|problem| problem.subject == *app);
    let all_are_blocked = facts.enabled.iter().all(is_blocked);
    let counted = problems.iter().filter(|one| all_are_blocked || !facts.enabled.contains(&one.subject));
    reasons.extend(counted.map(|Problem { subject, text, .. }| format!("{subject}: {text}")));
    match standby {
        _ if !reasons.is_empty() => Err(reasons),
        Some(pair) => Ok(format!("standing by; active on {}", pair.active_on)),
        None => Ok("ready".to_owned()),
    }
}

fn of_standby(pair: &PairStatus, facts: &Facts) -> (Vec<String>, Vec<Problem>) {
    let reason = match (&pair.error, &facts.standby_problems) {
        (Some(error), _) => {
            Some(format!("standing by without seeing which one of the pair is active: {error}"))
        }
        (None, None) => Some("standing by; the servers have not been checked yet".to_owned()),
        (None, Some(_)) => None,
    };
    (reason.into_iter().collect(), facts.standby_problems.clone().unwrap_or_default())
}

fn of_active(status: &Status, facts: &Facts) -> (Vec<String>, Vec<Problem>) {
    let not_listening = status
        .listeners
        .iter()
        .filter(|one| !matches!(one.state, ListenerState::Listening | ListenerState::Disabled))
        .map(|one| format!("not listening on {} at {}", one.service, one.server));
    let mut problems = Vec::new();
    for app in status.apps.iter().filter(|app| facts.enabled.contains(&app.name)) {
        let problem = |id: &str, text| Problem { subject: app.name.clone(), id: id.to_owned(), text };
        let blocking =
            app.warnings.iter().filter(|one| one.blocks() != Blocks::Activator && app.is_blocked_by(one));
        problems.extend(blocking.map(|one| problem(&one.id, one.text.clone())));
        if facts.without_queue.contains(&app.name) {
            problems.push(problem(
                WarningId::QueueMissing.as_str(),
                format!("queue {} was not found on any server", app.queue),
            ));
        }
    }
    (not_listening.collect(), problems)
}

#[cfg(test)]
mod tests {
    use super::{Facts, Status, judge};

    #[test]
    fn a_paused_feed_is_ready_only_if_it_has_recently_handled_a_message() {
        let status = r#"{"version":"1","started":"noon","listeners":[],"apps":[{"name":"mails","kind":"feed",
            "queue":"Shop.dbo.Mails","running":1,"min":1,"max":1,"pending":false,"paused":false,"children":[],
            "notifications":1,"launches":1,
            "warnings":[{"id":"consumer-paused","since":"noon","text":"it has paused","cure":""}]}]}"#;
        let mut status: Status = serde_json::from_str(status).unwrap();
        let facts = Facts { enabled: vec!["mails".to_owned()], ..Facts::default() };
        assert_eq!(judge(&status, &facts), Err(vec!["mails: it has paused".to_owned()]));

        status.apps[0].details.is_working_feed = true;
        assert!(judge(&status, &facts).is_ok());
    }

    /// The exit code of a legacy handler is no failure, so it never raises `crash-loop`.
    #[test]
    fn an_activator_whose_only_handler_exits_without_receiving_is_not_ready() {
        let status = r#"{"version":"1","started":"noon","listeners":[],"apps":[{"name":"orders","kind":"launch",
            "queue":"Shop.dbo.Orders","running":0,"min":1,"max":1,"pending":false,"paused":false,"children":[],
            "notifications":1,"launches":2,
            "warnings":[{"id":"exits-without-receive","since":"noon","text":"it exits","cure":""}]}]}"#;
        let status: Status = serde_json::from_str(status).unwrap();
        let facts = |names: &[&str]| Facts {
            enabled: names.iter().map(|&name| name.to_owned()).collect(),
            ..Facts::default()
        };
        assert_eq!(judge(&status, &facts(&["orders"])), Err(vec!["orders: it exits".to_owned()]));
        assert!(judge(&status, &facts(&["orders", "returns"])).is_ok());
    }
}
