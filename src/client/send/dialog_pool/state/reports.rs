//! What `flush` and `close` have yet to report. Routes are given by their numbers.
//!
//! A call reports everything that was unreported when it began. So the first call to finish leaves a copy of its report
//! with each call that is still running.

use crate::client::runtime::HashMap;

#[derive(Debug, Default)]
pub(crate) struct Reports {
    unreported: HashMap<i64, Counts>,
    /// How many routes were forgotten although their messages were not known to be delivered.
    pub(crate) forgotten: u64,
    /// The running calls, by their numbers.
    calls: HashMap<u64, Call>,
    last_call: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FlushReport {
    pub(crate) unsent: MovedMessages,
    pub(crate) forgotten: u64,
}

/// How many messages have left their dialogs without being delivered.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MovedMessages {
    /// Those in `ssbroker.unsent`.
    pub(crate) known: u64,
    /// Other messages to the same destinations, which may be ours that another process has sent again.
    pub(crate) possible: u64,
    /// Those that their target has discarded.
    pub(crate) lost: u64,
}

/// The unsent messages of one route, by how they were found.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    /// Closing the pool has moved them itself.
    pub(crate) repaired: u64,
    /// The count for separate dialogs. That covers the whole route, and so includes `repaired` if the login can count.
    pub(crate) of_route: u64,
    pub(crate) of_dialogs: u64,
    /// The count for an unconfirmed dialog. That covers the whole route too, and can include all of the above.
    pub(crate) possible: u64,
    /// Not unsent, but discarded by a target that had ended its side.
    pub(crate) lost: u64,
}

#[derive(Debug, Default)]
struct Call {
    /// Its route, unless it is for all.
    only: Option<i64>,
    /// What other calls have reported since it began.
    copied: FlushReport,
}

impl Counts {
    fn known(&self) -> u64 {
        self.repaired.max(self.of_route) + self.of_dialogs
    }
}

impl Call {
    fn covers(&self, route: i64) -> bool {
        self.only.is_none_or(|only| only == route)
    }
}

impl MovedMessages {
    fn add(&mut self, counts: &Counts) {
        self.known += counts.known();
        self.possible += counts.possible.saturating_sub(counts.known());
        self.lost += counts.lost;
    }
}

impl Reports {
    /// Adds to the unreported messages of a route.
    pub(crate) fn add(&mut self, route: i64, count: u64, kind: fn(&mut Counts) -> &mut u64) {
        if count > 0 {
            *kind(self.unreported.entry(route).or_default()) += count;
        }
    }

    pub(crate) fn has_unreported(&self) -> bool {
        !self.unreported.is_empty()
    }

    /// Registers a call for one route or for all, and returns its number.
    pub(crate) fn begin(&mut self, only: Option<i64>) -> u64 {
        self.last_call += 1;
        self.calls.insert(self.last_call, Call { only, ..Call::default() });
        self.last_call
    }

    pub(crate) fn end(&mut self, call: u64) {
        self.calls.remove(&call);
    }

    /// What a running call has to report.
    pub(crate) fn read(&self, call: u64) -> FlushReport {
        let call = &self.calls[&call];
        let mut report = call.copied;
        report.forgotten += self.forgotten;
        for (_, counts) in self.unreported.iter().filter(|(route, _)| call.covers(**route)) {
            report.unsent.add(counts);
        }
        report
    }

    /// Like [`read`](Self::read), but calls that begin later do not report the same again.
    pub(crate) fn take(&mut self, call: u64) -> FlushReport {
        let only = self.calls[&call].only;
        let forgotten = if only.is_none() { std::mem::take(&mut self.forgotten) } else { 0 };
        let taken: Vec<_> =
            self.unreported.extract_if(|route, _| only.is_none_or(|only| only == *route)).collect();

        for running in self.calls.values_mut() {
            running.copied.forgotten += forgotten;
            for (route, counts) in &taken {
                if running.covers(*route) {
                    running.copied.unsent.add(counts);
                }
            }
        }
        self.read(call)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_running_calls_of_a_route_share_its_report_and_a_later_call_does_not() {
        let mut reports = Reports { forgotten: 1, ..Reports::default() };
        let [first, for_all, for_same, for_other] =
            [None, None, Some(7), Some(8)].map(|only| reports.begin(only));
        reports.add(7, 3, |counts| &mut counts.of_dialogs);
        assert_eq!([reports.read(first), reports.take(first)].map(|it| it.unsent.known), [3, 3]);

        let later = reports.begin(None);
        let taken = [for_all, for_same, for_other, later].map(|call| reports.take(call));
        assert_eq!(taken.map(|it| (it.unsent.known, it.forgotten)), [(3, 1), (3, 1), (0, 1), (0, 0)]);
    }
}
