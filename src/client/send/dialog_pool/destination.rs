//! Where a pooled message goes, and the options of a pool. Values only.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use super::slots::{UseLimits, stable_hash};
use super::state::Rate;
use crate::client::error::{Error, Result};
use crate::client::statements::DialogSpec;
use crate::client::values::{ContractName, MessageTypeName, ServiceName};

/// Where messages go: from which service, to which service, under which contract, and optionally which key.
///
/// Messages with the same key go over the same dialog, in order. Without a key any dialog of the pool carries
/// them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    pub(super) route: Route,
    pub(super) key: Option<String>,
    /// Set by [`Sender::dialog_per_message`](crate::Sender::dialog_per_message).
    pub(crate) has_dialog_per_message: bool,
}

/// A destination without its key. Destinations with the same route share their dialogs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    from: ServiceName,
    to: ServiceName,
    contract: Option<ContractName>,
    broker_instance: Option<String>,
}

/// Every send looks its route up several times, and the services alone distinguish most routes.
impl Hash for Route {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write(self.from.as_str().as_bytes());
        state.write(self.to.as_str().as_bytes());
    }
}

impl Destination {
    /// Creates a destination from one of our services to another service, under the contract named `DEFAULT`.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) for an invalid name.
    ///
    /// # Examples
    /// ```
    /// let orders = ssbroker::client::sending::Destination::new("//shop/web", "//shop/orders")?;
    /// # Ok::<_, ssbroker::Error>(())
    /// ```
    pub fn new<F, T>(from: F, to: T) -> Result<Self>
    where
        F: TryInto<ServiceName>,
        T: TryInto<ServiceName>,
        Error: From<F::Error> + From<T::Error>,
    {
        let route =
            Route { from: from.try_into()?, to: to.try_into()?, contract: None, broker_instance: None };
        Ok(Self { route, key: None, has_dialog_per_message: false })
    }

    /// Sets the contract.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) for an invalid name.
    pub fn contract<C>(mut self, contract: C) -> Result<Self>
    where
        C: TryInto<ContractName>,
        Error: From<C::Error>,
    {
        self.route.contract = Some(contract.try_into()?);
        Ok(self)
    }

    /// Sets the target's broker instance: its identifier, or `CURRENT DATABASE`. Default: any that a route leads to.
    #[must_use]
    pub fn broker_instance(mut self, instance: impl Into<String>) -> Self {
        self.route.broker_instance = Some(instance.into());
        self
    }

    /// Sets the key. Messages with the same key use the same dialog, so they arrive in the order of sending.
    ///
    /// All processes use the same dialog for a key, if their pools have the same [width](PoolOptions::width). The
    /// order holds as long as that dialog lives. After it was retired or replaced, the first messages on
    /// the new dialog may be received before the last ones on the old dialog have been processed.
    #[must_use]
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.key = Some(key.into());
        self
    }
}

impl Destination {
    pub(crate) fn order_key(&self) -> Option<&str> {
        self.key.as_deref()
    }

    pub(crate) fn target(&self) -> &ServiceName {
        &self.route.to
    }

    /// The services and the contract, for an error message.
    pub(crate) fn describe(&self) -> String {
        let Route { from, to, contract, .. } = &self.route;
        format!(
            "from {from} to {to} on contract {}",
            contract.as_ref().map_or("DEFAULT", ContractName::as_str)
        )
    }

    pub(crate) fn contract_name(&self) -> Option<&ContractName> {
        self.route.contract.as_ref()
    }
}

impl Route {
    pub(super) fn target(&self) -> &ServiceName {
        &self.to
    }

    /// A number for the route that is the same in every process.
    pub(super) fn number(&self) -> i64 {
        let contract = self.contract.as_ref().map_or("", |contract| contract.as_str());
        let instance = self.broker_instance.as_deref().unwrap_or("");
        stable_hash([self.from.as_str(), self.to.as_str(), contract, instance]).cast_signed()
    }

    /// The route of dialogs with this spec.
    pub(crate) fn of(spec: &DialogSpec) -> Self {
        let DialogSpec { from, to, contract, broker_instance, .. } = spec.clone();
        Self { from, to, contract, broker_instance }
    }

    /// The names in normalized form, which are equal exactly for routes that share their dialogs.
    pub(super) fn identity(&self) -> [String; 4] {
        let contract = self.contract.as_ref().map(ContractName::as_str).filter(|name| *name != "DEFAULT");
        let instance = self.broker_instance.as_deref().unwrap_or("").to_ascii_uppercase();
        [
            self.from.as_str().to_owned(),
            self.to.as_str().to_owned(),
            contract.unwrap_or("").to_owned(),
            instance,
        ]
    }

    /// Whether dialogs with this spec belong to the route. A spec from the catalog spells out the default contract.
    pub(super) fn describes(&self, spec: &DialogSpec) -> bool {
        self.to == spec.to && self.identity() == Self::of(spec).identity()
    }

    pub(super) fn spec(&self, options: &PoolOptions) -> DialogSpec {
        let mut spec = DialogSpec::new(self.from.clone(), self.to.clone());
        spec.contract = self.contract.clone();
        spec.broker_instance = self.broker_instance.clone();
        spec.encryption = options.encryption;
        spec.lifetime_seconds = options.lifetime_seconds;
        spec
    }
}

/// How a dialog pool behaves.
#[derive(Clone, Debug)]
pub struct PoolOptions {
    width: usize,
    pub(super) limits: UseLimits,
    pub(super) end_of_stream: Option<MessageTypeName>,
    pub(super) encryption: bool,
    pub(super) lifetime_seconds: Option<i32>,
    pub(super) overdue_after: Duration,
    pub(super) also_resend: Vec<i32>,
    pub(super) leave_unknown_pending: bool,
    pub(super) require_enabled: bool,
    pub(super) rate: Option<Rate>,
    pub(super) place_timeout: Duration,
    pub(super) close_timeout: Duration,
    pub(super) max_destinations: usize,
}

/// How many destinations a pool remembers. It forgets those that it has not used for the longest time.
///
/// It is just below a capacity of the standard hash table, so the tables have their final size soon after they are full.
pub(crate) const MAX_DESTINATIONS: usize = 3_500;

/// How long a call waits for its slot, if not set.
pub(crate) const DEFAULT_SLOT_TIMEOUT: Duration = Duration::from_secs(60);

/// How long closing waits for pending messages, if not set.
pub(crate) const DEFAULT_CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

impl Default for PoolOptions {
    fn default() -> Self {
        Self {
            width: 16,
            limits: UseLimits::default(),
            end_of_stream: None,
            encryption: false,
            lifetime_seconds: None,
            overdue_after: Duration::from_secs(300),
            also_resend: Vec::new(),
            leave_unknown_pending: false,
            require_enabled: false,
            rate: None,
            place_timeout: DEFAULT_SLOT_TIMEOUT,
            close_timeout: DEFAULT_CLOSE_TIMEOUT,
            max_destinations: MAX_DESTINATIONS,
        }
    }
}

impl PoolOptions {
    /// The number of parallel dialogs for each destination, not counting its key; at least 1. Default: 16.
    ///
    /// A queue gives each dialog to one reader at a time, so this is also how many handlers can work on the
    /// pool's messages at once. It decides which dialog a key has, so give all processes the same width.
    ///
    /// A width of 1 keeps all messages in order, so they always share their dialog, as those with a
    /// [key](crate::Sender::key) do.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let pool = broker.dialog_pool(ssbroker::client::sending::PoolOptions::default().width(32))?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn width(mut self, dialogs: usize) -> Self {
        self.width = dialogs.max(1);
        self
    }

    /// The type of the message that asks the target to end the dialog. It must be in every contract of the
    /// pool, and the target's program must answer it by ending the conversation. Default: none, and then
    /// dialogs are never retired.
    #[must_use]
    pub fn end_of_stream(mut self, message_type: MessageTypeName) -> Self {
        self.end_of_stream = Some(message_type);
        self
    }

    /// Like [`end_of_stream`](Self::end_of_stream), with the message type as a string.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) for an invalid name.
    pub fn try_end_of_stream(self, message_type: &str) -> Result<Self> {
        Ok(self.end_of_stream(message_type.parse()?))
    }

    /// Retires a dialog after this many messages. Needs [`end_of_stream`](Self::end_of_stream). Default: no
    /// limit.
    #[must_use]
    pub fn max_sends(mut self, messages: u64) -> Self {
        self.limits.sends = Some(messages.max(1));
        self
    }

    /// Retires a dialog after this many bytes of bodies. Needs [`end_of_stream`](Self::end_of_stream).
    /// Default: no limit.
    #[must_use]
    pub fn max_bytes(mut self, bytes: u64) -> Self {
        self.limits.bytes = Some(bytes.max(1));
        self
    }

    /// Retires a dialog this long after its begin, at the next send on it. Needs
    /// [`end_of_stream`](Self::end_of_stream). Default: no limit.
    #[must_use]
    pub fn max_age(mut self, age: Duration) -> Self {
        self.limits.age = Some(age);
        self
    }

    /// Whether the dialogs are encrypted, which takes a master key in the database; see
    /// [`DialogBuilder::encryption`](crate::client::DialogBuilder::encryption). Default: no.
    #[must_use]
    pub fn encryption(mut self, required: bool) -> Self {
        self.encryption = required;
        self
    }

    /// After how long a retired dialog that the target has not ended counts as leaked. Default: 5 minutes.
    #[must_use]
    pub fn overdue_after(mut self, time: Duration) -> Self {
        self.overdue_after = time;
        self
    }

    /// Gives every dialog a lifetime, which limits how long a leaked dialog stays open. When the lifetime expires, the
    /// dialog is replaced and its pending messages are sent again. Rounded up to whole seconds, at least one. Default:
    /// none.
    ///
    /// **This can lose messages.** The target gets the Error message of an expired dialog before its unread messages,
    /// and deletes them if it then ends the conversation. ssbroker's consumers read them first. The pool logs one
    /// warning unless the pump has recorded that such a consumer reads the target.
    #[must_use]
    pub fn lifetime(mut self, lifetime: Duration) -> Self {
        let seconds = lifetime.as_secs().saturating_add(u64::from(lifetime.subsec_nanos() > 0)).max(1);
        self.lifetime_seconds = Some(i32::try_from(seconds).unwrap_or(i32::MAX));
        self
    }

    /// Additional Error message codes after which pending messages are sent again. Give them as they appear in the
    /// message, where Service Broker's own codes are negative. An example is -8470, for a target service that was
    /// dropped and is created again. Default: none.
    #[must_use]
    pub fn also_resend(mut self, codes: impl IntoIterator<Item = i32>) -> Self {
        self.also_resend = codes.into_iter().collect();
        self
    }

    /// Continues with a new dialog when the old one has ended or failed and this login may not see what is
    /// pending on it. The old one is left open and counts as leaked, so that an administrator can still find
    /// its messages in `sys.transmission_queue`; order between them and later ones is lost. Default: no, and
    /// sending fails with [`ErrorKind::PendingUnknown`](crate::client::ErrorKind::PendingUnknown).
    #[must_use]
    pub fn leave_unknown_pending(mut self, leave: bool) -> Self {
        self.leave_unknown_pending = leave;
        self
    }

    /// Checks before beginning a dialog whether the broker of this database is enabled, and fails with
    /// [`ErrorKind::BrokerDisabled`](crate::client::ErrorKind::BrokerDisabled) if not. Otherwise messages wait in
    /// `sys.transmission_queue` without an error. One more round trip for each dialog. Default: no.
    #[must_use]
    pub fn require_enabled(mut self, require: bool) -> Self {
        self.require_enabled = require;
        self
    }

    /// Sends at most this many messages a second on average, and this many at once. A call waits until its
    /// messages fit; one larger than the burst is sent whole, and later calls wait for it. Default: no limit.
    #[must_use]
    pub fn rate(mut self, messages_per_second: f64, burst: u32) -> Self {
        self.rate = Some(Rate { per_second: messages_per_second, burst: f64::from(burst.max(1)) });
        self
    }

    /// How long a call waits for a free slot before it fails with
    /// [`ErrorKind::PoolExhausted`](crate::client::ErrorKind::PoolExhausted). A batch that has sent through a
    /// slot, or had its dialog repaired, keeps the slot until it is committed or returned. So do not wait
    /// for that slot while you hold the batch. Default: 60 seconds.
    #[must_use]
    pub fn place_timeout(mut self, timeout: Duration) -> Self {
        self.place_timeout = timeout;
        self
    }

    /// How long [`flush`](crate::client::DialogPool::flush), [`close`](crate::client::DialogPool::close) and
    /// [`retire_idle`](crate::client::DialogPool::retire_idle) wait for messages in the transmission queue to
    /// be delivered. Default: 5 seconds.
    #[must_use]
    pub fn close_timeout(mut self, timeout: Duration) -> Self {
        self.close_timeout = timeout;
        self
    }

    /// The number of slots of each route.
    pub(super) fn slots(&self) -> usize {
        self.width
    }

    /// Validates the options. Usage limits need an end-of-stream message that asks the target to end the dialog, or
    /// each retired dialog would stay open.
    pub(super) fn check(&self) -> Result<()> {
        if self.limits != UseLimits::default() && self.end_of_stream.is_none() {
            return Err(Error::config(
                "a dialog pool with a limit needs an end-of-stream message type, or each retired dialog \
                 stays open for ever",
            ));
        }
        if self.rate.is_some_and(|rate| !(rate.per_second.is_finite() && rate.per_second > 0.0)) {
            return Err(Error::config("a rate must be above 0 messages a second"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_without_an_end_of_stream_message_are_refused() {
        assert!(PoolOptions::default().check().is_ok());
        assert!(PoolOptions::default().max_sends(10).check().is_err());
        let message_type = MessageTypeName::new("//t/end").unwrap();
        assert!(PoolOptions::default().max_sends(10).end_of_stream(message_type).check().is_ok());
    }

    #[test]
    fn a_rate_must_be_above_zero() {
        assert!(PoolOptions::default().rate(0.5, 0).check().is_ok());
        assert!(PoolOptions::default().rate(0.0, 1).check().is_err());
        assert!(PoolOptions::default().rate(f64::NAN, 1).check().is_err());
    }

    #[test]
    fn a_route_has_the_same_number_whatever_its_key() {
        let plain = Destination::new("//t/a", "//t/b").unwrap();
        let keyed = plain.clone().key("k");
        assert_eq!(plain.route.number(), keyed.route.number());
        assert_ne!(plain.route.number(), Destination::new("//t/a", "//t/c").unwrap().route.number());
    }
}
