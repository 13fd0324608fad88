//! The tables and queues in which a message can be.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Schedules,
    DelayedBySql,
    DelayedByLibrary,
    PumpLog,
    Transmission,
    Unsent,
    /// With its quoted name.
    Queue(String),
    Retries,
    Jobs,
    DeadLetters,
    History,
}

/// The places of a message that is on its way to a queue. `ssbroker.incoming_jobs` numbers them in this order.
pub(crate) const INCOMING: [Place; 5] =
    [Place::Schedules, Place::DelayedBySql, Place::DelayedByLibrary, Place::PumpLog, Place::Transmission];

/// The `error` of a place that keeps none.
pub(super) const NO_ERROR: &str = "CAST(NULL AS nvarchar(1))";

impl Place {
    /// The tables and these queues, in the order in which a message passes through them. So a message that moves on
    /// during a search is still found.
    pub(crate) fn all(queues: impl IntoIterator<Item = String>) -> Vec<Self> {
        let mut places = INCOMING.to_vec();
        places.push(Self::Unsent);
        places.extend(queues.into_iter().map(Self::Queue));
        places.extend([Self::Retries, Self::Jobs, Self::DeadLetters, Self::History]);
        places
    }

    /// Its name in T-SQL.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Schedules => "[ssbroker_internal].[schedules]",
            Self::DelayedBySql => "[ssbroker_internal].[scheduled]",
            Self::DelayedByLibrary => "[ssbroker].[delayed_messages]",
            Self::PumpLog => "[ssbroker_internal].[outgoing]",
            Self::Transmission => "sys.transmission_queue",
            Self::Unsent => "[ssbroker].[unsent]",
            Self::Queue(name) => name,
            Self::Retries => "[ssbroker].[retries]",
            Self::Jobs => "[ssbroker].[work_items]",
            Self::DeadLetters => "[ssbroker].[dead_letters]",
            Self::History => "[ssbroker].[finished_jobs]",
        }
    }

    /// Such as "the jobs (ssbroker.work_items)".
    pub(crate) fn described(&self) -> String {
        let words = match self {
            Self::Queue(name) => return format!("the queue {name}"),
            Self::Transmission => return "the transmission queue".to_owned(),
            Self::Schedules => "the schedules",
            Self::DelayedBySql | Self::DelayedByLibrary => "the delayed messages",
            Self::PumpLog => "the pump's log",
            Self::Unsent => "the unsent messages",
            Self::Retries => "the retries",
            Self::Jobs => "the jobs",
            Self::DeadLetters => "the dead letters",
            Self::History => "the history",
        };
        format!("{words} ({})", self.name().replace(['[', ']'], ""))
    }

    /// Whether `sql/18-roles.sql` shows a consumer only the rows of its own queues.
    pub(crate) fn has_policy(&self) -> bool {
        matches!(self, Self::Retries | Self::Jobs | Self::DeadLetters | Self::History)
    }

    /// What a login needs to read it. A permission on one of our tables would open the rows of every team.
    pub(crate) fn needs(&self) -> &'static str {
        match self {
            Self::Queue(_) => "SELECT on it",
            Self::Unsent => "membership in db_owner",
            _ => "the role ssbroker_consumer and RECEIVE on the queue",
        }
    }

    /// The expression for the last error of a row, with its stack trace.
    pub(super) fn error(&self) -> &'static str {
        match self {
            Self::Schedules => "last_error",
            Self::Transmission => "transmission_status",
            Self::Unsent | Self::DeadLetters => "reason",
            Self::Retries => "last_reason",
            Self::Jobs => {
                "ISNULL(last_reason, CASE WHEN leased_until <= SYSUTCDATETIME() THEN N'its lease ran out' END)"
            }
            Self::DelayedBySql | Self::DelayedByLibrary | Self::PumpLog | Self::Queue(_) | Self::History => {
                NO_ERROR
            }
        }
    }

    /// The same without the stack trace.
    pub(super) fn error_without_trace(&self) -> String {
        const MARKER: &str = "NCHAR(10) + N'Stack trace:'";
        let error = self.error();
        format!("LEFT({error}, CHARINDEX({MARKER}, {error} + {MARKER}) - 1)")
    }

    /// A column with another error.
    pub(crate) fn further_error(&self) -> Option<&'static str> {
        match self {
            Self::Schedules => Some("rejection"),
            Self::Jobs => Some("first_reason"),
            _ => None,
        }
    }

    /// The expression for the time at which a row came here.
    pub(super) fn since(&self) -> &'static str {
        match self {
            Self::PumpLog | Self::Jobs => "stored",
            Self::Transmission => "enqueue_time",
            Self::Unsent => "noted",
            Self::Queue(_) => "message_enqueue_time",
            Self::DeadLetters => "parked",
            Self::History => "finished",
            Self::Schedules | Self::DelayedBySql | Self::DelayedByLibrary | Self::Retries => {
                "CAST(NULL AS datetime2(3))"
            }
        }
    }
}
