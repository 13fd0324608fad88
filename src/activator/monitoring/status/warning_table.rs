//! The table of all warnings. Readiness, the console, the pages without a login and the backoff read it.
//!
//! A warning can be raised only with a [`WarningId`], so each has a row. An id is never renamed, because alerts match on it.

/// The work that stops while a warning is active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blocks {
    Nothing,
    /// The queue on one server. The application works if it has a queue on another server.
    Queue,
    /// Its application. The activator is ready if another application works.
    Application,
    /// A handler or a listener on this machine, so the activator is not ready.
    Activator,
}

impl Blocks {
    /// Whether work stops, if the application has or lacks a queue that no warning of [`Blocks::Queue`] affects.
    pub(crate) fn stops_work(self, has_usable_queue: bool) -> bool {
        match self {
            Self::Nothing => false,
            Self::Queue => !has_usable_queue,
            Self::Application | Self::Activator => true,
        }
    }
}

/// A property that a warning has only if its row names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Property {
    /// Every handler of the queue fails. That explains their crashes, and their backoff ends with the warning.
    Outage,
    /// Its text and fix hold only our own words, numbers, names of objects, and errors of connecting, of reading the
    /// catalog or of the activator's own files. Any other warning may quote a message.
    Public,
    /// The queue has no working event notification, so polling has to add handlers.
    Unnotified,
    /// The event notification works, but this explains why it is silent.
    Silencing,
    /// If the inspection of a queue finds it, `check --live` still succeeds. Either the activator works anyway, or it is
    /// about messages, and must not stop the deployment that fixes them.
    Minor,
    /// It never appears in the status.
    CheckOnly,
}

macro_rules! warnings {
    ($($name:ident = $id:literal, $blocks:ident, [$($property:ident),*];)*) => {
        /// A kind of warning.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum WarningId {
            $($name,)*
        }

        impl WarningId {
            const ALL: &[Self] = &[$(Self::$name,)*];

            /// The id as users see it.
            pub(crate) fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => $id,)*
                }
            }

            pub(crate) fn blocks(self) -> Blocks {
                match self {
                    $(Self::$name => Blocks::$blocks,)*
                }
            }

            fn properties(self) -> &'static [Property] {
                match self {
                    $(Self::$name => &[$(Property::$property),*],)*
                }
            }
        }
    };
}

// Each row has the id, the work that it blocks, and its properties.
warnings! {
    // The activator and its handlers.
    CannotLaunch = "cannot-launch", Activator, [Public];
    ConfigRejected = "config-rejected", Nothing, [Public];
    CrashLoop = "crash-loop", Activator, [Public];
    ExitsWithError = "exits-with-error", Nothing, [Public];
    ExitsWithoutReceive = "exits-without-receive", Application, [Public];
    GivenUp = "given-up", Activator, [Public];
    HandlerHangs = "handler-hangs", Nothing, [Public];
    LogUnwritable = "log-unwritable", Nothing, [Public];
    MessagesLeft = "messages-left", Nothing, [Public];
    NotListening = "not-listening", Activator, [Public];

    // Feeds and endpoints. Their reasons pass `Audience::reason`.
    CannotReceive = "cannot-receive", Application, [Public];
    ConsumerBlocked = "consumer-blocked", Application, [Public];
    ConsumerFailing = "consumer-failing", Application, [Public];
    ConsumerPaused = "consumer-paused", Application, [Public];
    DeadLetters = "dead-letters", Nothing, [Public];
    EndpointGone = "endpoint-gone", Application, [Public];
    TransactionLost = "transaction-lost", Nothing, [Public];

    // Messages that wait or have failed.
    DelayedOverdue = "delayed-overdue", Nothing, [Public, Minor];
    DeliveryStalled = "delivery-stalled", Application, [Public];
    JobsFailing = "jobs-failing", Nothing, [Public];
    JobsOnWatch = "jobs-on-watch", Nothing, [Public];
    JobsOverdue = "jobs-overdue", Nothing, [Public];
    JobsPaused = "jobs-paused", Nothing, [Public];
    JobsPostponed = "jobs-postponed", Nothing, [Public];
    MessageHeld = "message-held", Nothing, [Public];
    MessagesRejected = "messages-rejected", Nothing, [Minor];
    MessagesUnsent = "messages-unsent", Nothing, [Public, Minor];
    ReaderBlocked = "reader-blocked", Nothing, [Public, Minor];
    ReceiveUncommitted = "receive-uncommitted", Nothing, [Public, Minor];
    ScheduleFailing = "schedule-failing", Nothing, [Minor];
    ScheduleOverdue = "schedule-overdue", Nothing, [Minor];
    ScheduleSkipped = "schedule-skipped", Nothing, [Minor];
    SessionBlocked = "session-blocked", Nothing, [Public, Minor];

    // The server, the database and their objects.
    BrokerDisabled = "broker-disabled", Application, [Outage, Public, Silencing];
    CertificateExpired = "certificate-expired", Nothing, [Public];
    CertificateExpiring = "certificate-expiring", Nothing, [Public];
    DatabaseMissing = "database-missing", Application, [Outage, Public];
    DatabaseOffline = "database-offline", Application, [Outage, Public];
    DatabaseReadOnly = "database-read-only", Application, [Outage, Public];
    DatabaseSecondary = "database-secondary", Queue, [Outage, Public];
    DatabaseSingleUser = "database-single-user", Queue, [Outage, Public];
    IndexUnusable = "index-unusable", Nothing, [Public];
    ObjectsOutdated = "objects-outdated", Nothing, [Public, Minor];
    PumpLate = "pump-late", Nothing, [Minor];
    PumpStopped = "pump-stopped", Nothing, [Public];
    PumpUnseen = "pump-unseen", Nothing, [Minor];
    ScanFailing = "scan-failing", Nothing, [Public];
    TableUnseen = "table-unseen", Nothing, [];
    TransportCertificateExpired = "transport-certificate-expired", Nothing, [Public];
    TransportCertificateExpiring = "transport-certificate-expiring", Nothing, [Public];

    // The queue.
    InternalActivation = "internal-activation", Nothing, [Public];
    QueueDisabled = "queue-disabled", Application, [Outage, Public, Silencing];
    QueueMissing = "queue-missing", Queue, [Outage, Public];
    QueueReenabled = "queue-reenabled", Nothing, [Public];
    QueueUnseen = "queue-unseen", Queue, [Outage, Public];
    QueueWithoutService = "queue-without-service", Nothing, [Public, Minor];
    ReenableFailed = "reenable-failed", Nothing, [];
    ReenableGivenUp = "reenable-given-up", Nothing, [Public];
    ReenableUntold = "reenable-untold", Nothing, [Public];
    WatchQueueTaken = "watch-queue-taken", Nothing, [Public];
    WatchStale = "watch-stale", Nothing, [];

    // Its notifications.
    ContractMissing = "contract-missing", Nothing, [Public];
    DisabledUnheard = "disabled-unheard", Nothing, [Public, Minor];
    ManagedInstanceNotifications = "managed-instance-notifications", Nothing, [Unnotified, Minor, CheckOnly];
    NotificationDead = "notification-dead", Nothing, [Public, Unnotified];
    NotificationElsewhere = "notification-elsewhere", Nothing, [Public, Unnotified];
    NotificationHeld = "notification-held", Nothing, [Unnotified];
    NotificationLost = "notification-lost", Nothing, [Public];
    NotificationMissing = "notification-missing", Nothing, [Public, Unnotified];
    NotificationQueueDisabled = "notification-queue-disabled", Activator, [Public];
    NotificationQueueShared = "notification-queue-shared", Nothing, [Public, Minor];
    NotificationStray = "notification-stray", Nothing, [Public, Silencing, Minor];
    NotificationsWait = "notifications-wait", Nothing, [Public, Minor];
    StuckNotified = "stuck-notified", Nothing, [Public, Silencing, Minor];

    // Permissions.
    RightAlter = "right-alter", Nothing, [Public];
    RightConnect = "right-connect", Nothing, [Public, Minor];
    RightDatabaseState = "right-database-state", Nothing, [Public, Minor];
    RightEndConversation = "right-end-conversation", Nothing, [Public];
    RightEventNotifications = "right-event-notifications", Nothing, [Public, Minor];
    RightReceive = "right-receive", Application, [Public];
    RightSelect = "right-select", Nothing, [Public, Minor];
    RightServerState = "right-server-state", Nothing, [Public, Minor];
    RightViewDefinition = "right-view-definition", Nothing, [Public, Minor];

    // Messages in the transmission queue, by the server's reason.
    HeldBrokerOff = "held-broker-off", Nothing, [Minor];
    HeldCertificateDates = "held-certificate-dates", Nothing, [Minor];
    HeldCertificateInactive = "held-certificate-inactive", Nothing, [Minor];
    HeldCertificateUnknown = "held-certificate-unknown", Nothing, [Minor];
    HeldEmulator = "held-emulator", Nothing, [Minor];
    HeldEndpointCertificate = "held-endpoint-certificate", Nothing, [Minor];
    HeldEndpointLogin = "held-endpoint-login", Nothing, [Minor];
    HeldEndpointTrust = "held-endpoint-trust", Nothing, [Minor];
    HeldHandshake = "held-handshake", Nothing, [Minor];
    HeldNoAccess = "held-no-access", Nothing, [Minor];
    HeldNoBinding = "held-no-binding", Nothing, [Minor];
    HeldNoCertificate = "held-no-certificate", Nothing, [Minor];
    HeldNoControl = "held-no-control", Nothing, [Minor];
    HeldNoInstance = "held-no-instance", Nothing, [Minor];
    HeldNoKey = "held-no-key", Nothing, [Minor];
    HeldNoPrivateKey = "held-no-private-key", Nothing, [Minor];
    HeldNoRoute = "held-no-route", Nothing, [Minor];
    HeldNoService = "held-no-service", Nothing, [Minor];
    HeldNoTransport = "held-no-transport", Nothing, [Minor];
    HeldOwner = "held-owner", Nothing, [Minor];
    HeldPeerEnded = "held-peer-ended", Nothing, [Minor];
    HeldPeerFailed = "held-peer-failed", Nothing, [Minor];
    HeldPortRefused = "held-port-refused", Nothing, [Minor];
    HeldQueueOff = "held-queue-off", Nothing, [Minor];
    HeldSecurity = "held-security", Nothing, [Minor];
    HeldTargetKey = "held-target-key", Nothing, [Minor];
    HeldTargetOff = "held-target-off", Nothing, [Minor];
    HeldUnacknowledged = "held-unacknowledged", Nothing, [Minor];
    HeldUnexplained = "held-unexplained", Nothing, [Minor];
    HeldUnknownHost = "held-unknown-host", Nothing, [Minor];
    HeldUnreachable = "held-unreachable", Nothing, [Minor];

    // The set-up, which `check --live` and a standby examine.
    ContractHidden = "contract-hidden", Nothing, [CheckOnly];
    DatabaseOwnerGone = "database-owner-gone", Nothing, [CheckOnly];
    EndpointUnreachable = "endpoint-unreachable", Nothing, [CheckOnly];
    FeedProcedures = "feed-procedures", Nothing, [CheckOnly];
    FeedTables = "feed-tables", Nothing, [CheckOnly];
    HistoryTable = "history-table", Nothing, [CheckOnly];
    PairTable = "pair-table", Nothing, [CheckOnly];
    ReenableMissing = "reenable-missing", Nothing, [CheckOnly];
    RightEndExisting = "right-end-existing", Nothing, [CheckOnly];
    RightTables = "right-tables", Nothing, [CheckOnly];
    Server = "server", Activator, [Public, CheckOnly];
    ServerName = "server-name", Nothing, [CheckOnly];
    ServiceMissing = "service-missing", Activator, [Public, CheckOnly];
}

impl WarningId {
    /// Returns `None` for an id from another version. That blocks nothing and has no property, so it may quote.
    pub(crate) fn parse(id: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|known| known.as_str() == id)
    }

    pub(crate) fn is(self, property: Property) -> bool {
        self.properties().contains(&property)
    }
}

impl PartialEq<WarningId> for String {
    fn eq(&self, id: &WarningId) -> bool {
        self == id.as_str()
    }
}

#[cfg(test)]
#[path = "warning_table_tests.rs"]
mod tests;
