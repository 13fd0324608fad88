//! Decides which alerts one receiver has yet to take. Pure: the time is passed in.
//!
//! There is one entry for each warning, so a long outage of the receiver neither loses an alert nor piles them up.

use super::alert::{Alert, DAEMON, Event};
use crate::activator::monitoring::status::WarningId;
use crate::client::runtime::HashMap;
use std::time::{Duration, Instant};

/// The pause after a failed call doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// The shortest time between two alerts about further dead letters of an application.
const REPEAT_AFTER: Duration = Duration::from_secs(3600);

/// The warnings that are active, or whose end the receiver has not taken yet.
#[derive(Debug, Default)]
pub(super) struct Outbox(Vec<Entry>);

#[derive(Debug)]
struct Entry {
    /// As the last poll that found it has described it.
    alert: Alert,
    is_active: bool,
    stage: Stage,
    /// For the warning about dead letters: their last known number, and its increases since the last alert.
    count: Option<u64>,
    increase: u64,
    repeated_at: Option<Instant>,
    /// When the last call failed, and the pause after it.
    failure: Option<(Instant, Duration)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// One poll has found the warning. It is forgotten unless the next one finds it too.
    Fresh,
    Unsent,
    /// The receiver has taken its beginning.
    Sent,
}

impl Outbox {
    /// Records a poll: the active warnings, and the number of dead letters of each application for which that is known.
    pub(super) fn observe(&mut self, active: Vec<Alert>, dead_letters: &HashMap<String, u64>) {
        // A standby that cannot read the lease has dropped its warnings, but nothing shows that they are resolved.
        let is_cut_off =
            active.iter().any(|alert| alert.subject == DAEMON && alert.warning.id == WarningId::NotListening);
        self.0.retain_mut(|entry| {
            let stays_open =
                is_cut_off && entry.is_active && entry.stage != Stage::Fresh && entry.alert.subject != DAEMON;
            entry.is_active = stays_open || active.iter().any(|alert| alert.is_about_the_same(&entry.alert));
            if entry.is_active && entry.stage == Stage::Fresh {
                entry.stage = Stage::Unsent;
            }
            entry.stage != Stage::Fresh
        });
        for alert in active {
            match self.entry(&alert) {
                Some(entry) => entry.alert = alert,
                None => self.0.push(Entry::new(alert)),
            }
        }

        for entry in self.0.iter_mut().filter(|entry| entry.alert.warning.id == WarningId::DeadLetters) {
            if let Some(&count) = dead_letters.get(&entry.alert.subject) {
                entry.increase += count.saturating_sub(entry.count.replace(count).unwrap_or(count));
            }
        }
    }

    /// The alerts to send now. Each stays due until [`taken`](Self::taken) is called with it.
    pub(super) fn due(&self, now: Instant) -> Vec<Alert> {
        self.0.iter().filter_map(|entry| entry.due(now)).collect()
    }

    pub(super) fn taken(&mut self, alert: &Alert, now: Instant) {
        if alert.event == Event::Ended {
            self.0.retain(|entry| !entry.alert.is_about_the_same(alert));
        } else if let Some(entry) = self.entry(alert) {
            entry.repeated_at = (entry.stage == Stage::Sent).then_some(now);
            entry.stage = Stage::Sent;
            entry.increase = 0;
            entry.failure = None;
        }
    }

    pub(super) fn failed(&mut self, alert: &Alert, now: Instant) {
        if let Some(entry) = self.entry(alert) {
            let pause = entry.failure.map_or(FIRST_PAUSE, |(_, pause)| MAX_PAUSE.min(2 * pause));
            entry.failure = Some((now, pause));
        }
    }

    fn entry(&mut self, alert: &Alert) -> Option<&mut Entry> {
        self.0.iter_mut().find(|entry| entry.alert.is_about_the_same(alert))
    }
}

impl Entry {
    fn new(alert: Alert) -> Self {
        Self {
            alert,
            is_active: true,
            stage: Stage::Fresh,
            count: None,
            increase: 0,
            repeated_at: None,
            failure: None,
        }
    }

    fn due(&self, now: Instant) -> Option<Alert> {
        if self.failure.is_some_and(|(at, pause)| now < at + pause) {
            return None;
        }
        let may_repeat = self.repeated_at.is_none_or(|at| now >= at + REPEAT_AFTER);
        let mut alert = self.alert.clone();
        match self.stage {
            Stage::Unsent => {}
            Stage::Sent if !self.is_active => {
                // A chat may show nothing but the text.
                alert.event = Event::Ended;
                alert.warning.text.insert_str(0, "resolved: ");
            }
            Stage::Sent if self.increase > 0 && may_repeat => {
                alert.warning.text.insert_str(0, &format!("{} more since the last alert: ", self.increase));
            }
            Stage::Fresh | Stage::Sent => return None,
        }
        Some(alert)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::alerts::alert::tests::alert;

    /// Runs a poll whose alerts are all taken.
    fn poll(outbox: &mut Outbox, active: &[Alert], letters: u64, now: Instant) -> Vec<Alert> {
        outbox.observe(active.to_vec(), &HashMap::from_iter([("orders".to_owned(), letters)]));
        let due = outbox.due(now);
        due.iter().for_each(|alert| outbox.taken(alert, now));
        due
    }

    #[test]
    fn each_warning_is_sent_once_when_it_begins_and_once_when_it_ends() {
        let mut outbox = Outbox::default();
        let mut look = |active: &[Alert]| -> Vec<(Event, String)> {
            let news = poll(&mut outbox, active, 0, Instant::now()).into_iter();
            news.map(|alert| (alert.event, alert.subject)).collect()
        };
        let news = |event, subject: &str| (event, subject.to_owned());
        let (off, stuck) = (alert("orders", "queue-off"), alert("mails", "queue-off"));
        assert_eq!(look(std::slice::from_ref(&off)), []);
        assert_eq!(look(&[off.clone(), stuck.clone()]), [news(Event::Begun, "orders")]);
        assert_eq!(look(&[stuck.clone(), off.clone()]), [news(Event::Begun, "mails")]);
        assert_eq!(look(&[off.clone(), stuck.clone()]), []);
        assert_eq!(look(&[off]), [news(Event::Ended, "mails")]);
        // A warning that is gone at the second poll is never reported.
        assert_eq!(look(&[stuck]), [news(Event::Ended, "orders")]);
        assert_eq!(look(&[]), []);
    }

    #[test]
    fn the_beginning_and_the_end_of_a_warning_outlast_an_outage_of_the_receiver() {
        let (mut outbox, mut now, off) = (Outbox::default(), Instant::now(), alert("orders", "queue-off"));
        for active in [vec![off.clone()], vec![off.clone()], Vec::new()] {
            outbox.observe(active, &HashMap::default());
        }
        for (event, start) in [(Event::Begun, "it is"), (Event::Ended, "resolved: it is")] {
            for _ in 0..100 {
                let due = outbox.due(now).remove(0);
                outbox.failed(&due, now);
                assert_eq!(outbox.due(now), []);
                now += MAX_PAUSE;
            }
            let sent = poll(&mut outbox, &[], 0, now);
            assert!(
                matches!(&sent[..], [it] if it.event == event && it.warning.text.starts_with(start)),
                "{sent:?}"
            );
        }
        assert!(outbox.0.is_empty());
    }

    #[test]
    fn no_warning_is_called_resolved_while_a_pair_cannot_reach_its_server() {
        let mut outbox = Outbox::default();
        let mut look = |active: &[Alert]| -> Vec<String> {
            let news = poll(&mut outbox, active, 0, Instant::now()).into_iter();
            news.map(|alert| format!("{} {}", alert.warning.id, alert.event.name())).collect()
        };
        let (off, cut_off) = ([alert("orders", "queue-off")], [alert(DAEMON, "not-listening")]);
        assert_eq!([look(&off), look(&off)].concat(), ["queue-off begun"]);
        assert_eq!([look(&cut_off), look(&cut_off)].concat(), ["not-listening begun"]);
        assert_eq!(look(&[]), ["queue-off ended", "not-listening ended"]);
    }

    #[test]
    fn the_first_increase_of_dead_letters_is_sent_at_once_and_further_ones_hourly() {
        let (mut outbox, start) = (Outbox::default(), Instant::now());
        let active = [alert("orders", "dead-letters")];
        for (second, letters, expected) in [
            (0, 50, ""),
            (5, 50, "it is "),
            (10, 52, "2 more"),
            (15, 55, ""),
            // A purge does not hide the letters that come after it.
            (20, 1, ""),
            (3_609, 2, ""),
            (3_610, 2, "4 more"),
            (9_000, 2, ""),
            (9_005, 3, "1 more"),
        ] {
            let sent = poll(&mut outbox, &active, letters, start + Duration::from_secs(second));
            assert_eq!(sent.first().map_or("", |alert| &alert.warning.text[..6]), expected, "at {second} s");
        }
    }
}
