//! A pool whose dialogs are stored in a table, so that several processes use them (`sql/06-shared-pool.sql`).
//!
//! Each call is one transaction: it claims a slot with an update lock, sends on the slot's dialog, and updates the
//! row. The lock ends with the transaction, or with the connection if the process dies. A new dialog therefore exists
//! only if its row names it.

use std::cmp::Ordering;
use std::time::Duration;

use super::in_use::SlotInUse;
use super::slot::{Slot, slot_of_key};
use crate::client::connect::Session;
use crate::client::conversation::outcome::SendOutcome;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::{Instant, random_below};
use crate::client::send::dialog_pool::destination::{Destination, Route};
use crate::client::send::dialog_pool::send::{MAX_ATTEMPTS, Sent, pause};
use crate::client::send::dialog_pool::{Pool, held};
use crate::client::statements::{self, DialogSpec, PlaceKey, Scope};
use crate::client::values::{ConversationHandle, OutgoingMessage, Row};

/// A slot claimed by the open transaction.
pub(crate) struct ClaimedSlot {
    key: PlaceKey,
    place: i32,
}

/// The slot is claimed by another process.
pub(crate) struct HeldByAnother;

impl Pool {
    /// Sends messages on a dialog of the table.
    pub(crate) async fn send_shared(
        &self,
        pool: &str,
        destination: &Destination,
        messages: &[&OutgoingMessage],
    ) -> Result<Vec<SendOutcome>> {
        let key = PlaceKey { pool: pool.to_owned(), route: destination.route.number() };
        let spec = destination.route.spec(&self.options);
        self.start_using(&destination.route, &self.sessions).await?;
        let mut session = self.sessions.get().await?;
        self.make_places(&mut session, &key, &spec).await?;
        let mut attempt = 0;
        loop {
            session.begin().await?;
            let waits_for_reader = attempt + 1 < MAX_ATTEMPTS;
            let sent =
                self.send_claimed(&mut session, &key, destination, &spec, messages, waits_for_reader).await;
            let lost = match &sent {
                Ok(sent) => sent.lost,
                Err(error) => error.kind() == ErrorKind::Transient && session.is_clean(),
            };
            match &sent {
                Ok(Sent { rolled_back: false, .. }) => session.commit().await?,
                _ if session.is_clean() => session.rollback_if_open().await?,
                _ => {}
            }
            attempt += 1;
            if !lost || attempt == MAX_ATTEMPTS {
                return Ok(sent?.outcomes);
            }
            self.dialogs().repeated();
            pause(attempt).await;
        }
    }

    /// Creates the rows of a route's slots. A transaction that later sends through them must not do that itself.
    pub(crate) async fn prepare_shared(
        &self,
        pool: &str,
        session: &mut Session,
        route: &Route,
    ) -> Result<()> {
        let key = PlaceKey { pool: pool.to_owned(), route: route.number() };
        self.make_places(session, &key, &route.spec(&self.options)).await
    }

    /// Sends messages on a dialog of the table in a transaction of the caller, after `prepare_shared`.
    pub(crate) async fn send_shared_in(
        &self,
        pool: &str,
        session: &mut Session,
        destination: &Destination,
        messages: &[&OutgoingMessage],
    ) -> Result<Sent> {
        let key = PlaceKey { pool: pool.to_owned(), route: destination.route.number() };
        let spec = destination.route.spec(&self.options);
        self.send_claimed(session, &key, destination, &spec, messages, false).await
    }

    /// Claims the slot of a dialog without waiting, for a caller that holds the lock of its group.
    pub(crate) async fn claim_place_of(
        &self,
        session: &mut Session,
        pool: &str,
        dialog: ConversationHandle,
    ) -> Result<std::result::Result<Option<ClaimedSlot>, HeldByAnother>> {
        let results = session.execute(&statements::claim_place_of(pool, dialog)).await?;
        let mut sets = results.into_sets().into_iter();
        let claimed = sets.next().and_then(|set| set.into_rows().into_iter().next());
        if let Some(row) = claimed {
            let key = PlaceKey { pool: pool.to_owned(), route: row.get("route")? };
            return Ok(Ok(Some(ClaimedSlot { key, place: row.get("place")? })));
        }
        let held = sets.next().and_then(|set| set.into_rows().into_iter().next());
        let held = held.map_or(Ok(0), |row| row.get::<i32>("held"))?;
        Ok(if held > 0 { Err(HeldByAnother) } else { Ok(None) })
    }

    async fn send_claimed(
        &self,
        session: &mut Session,
        key: &PlaceKey,
        destination: &Destination,
        spec: &DialogSpec,
        messages: &[&OutgoingMessage],
        waits_for_reader: bool,
    ) -> Result<Sent> {
        let (place, mut slot) = self.claim(session, key, destination).await?;
        let before = slot.dialog().map(|(dialog, ..)| dialog);
        self.note_claimed((key.route, place), before);
        let mut in_use = SlotInUse {
            scope: Scope::Joined,
            waits_for_reader,
            ..self.slot_in_use(session, &mut slot, spec)
        };
        let sent = in_use.send_all(messages).await?;
        if !sent.rolled_back {
            let (dialog, sends, bytes) = match slot.dialog() {
                Some((dialog, sends, bytes)) => (Some(dialog), sends, bytes),
                None => (None, 0, 0),
            };
            self.note_claimed((key.route, place), dialog);
            let fresh = dialog != before;
            let filled = statements::fill_place(key, place, dialog, fresh, sends, bytes);
            session.execute(&filled).await?;
        }
        Ok(sent)
    }

    /// Records the dialog of a claimed slot. If the slot had a different dialog before, another process has replaced or
    /// retired that one.
    pub(crate) fn note_claimed(&self, place: (i64, i32), dialog: Option<ConversationHandle>) {
        let mut claimed = held(&self.claimed);
        let earlier = match dialog {
            Some(dialog) => claimed.insert(place, dialog),
            None => claimed.remove(&place),
        };
        let mut dialogs = self.dialogs();
        if let Some(gone) = earlier.filter(|earlier| Some(*earlier) != dialog) {
            dialogs.left_to_others(gone);
        }
        if let Some(dialog) = dialog {
            dialogs.adopt(dialog);
        }
    }

    /// Claims the slot of the destination's key, or any; waits only when all are claimed.
    async fn claim(
        &self,
        session: &mut Session,
        key: &PlaceKey,
        destination: &Destination,
    ) -> Result<(i32, Slot)> {
        let width = self.options.slots();
        let wanted = match &destination.key {
            Some(order_key) => slot_of_key(order_key, width),
            None => {
                let free = session.execute(&statements::claim_free_place(key, width)).await?;
                if let Some(row) = free.first_row() {
                    return read_place(row);
                }
                random_below(width)
            }
        };
        let place = i32::try_from(wanted).unwrap_or(i32::MAX);
        let claimed = session.execute(&statements::claim_place(key, place)).await?;
        claimed.first_row().ok_or_else(|| missing_places(key)).and_then(read_place)
    }

    async fn make_places(&self, session: &mut Session, key: &PlaceKey, spec: &DialogSpec) -> Result<()> {
        // The statement checks that the rows of this number belong to the route, so the number is not the key here.
        let route = Route::of(spec);
        if held(&self.tabled).get(&route) == Some(&key.route) {
            return Ok(());
        }
        let made = session.execute(&statements::make_places(key, spec, self.options.slots())).await;
        let made = made.map_err(|error| {
            error.during("preparing the table ssbroker.pool_dialogs of sql/06-shared-pool.sql")
        })?;
        let places: i32 = made.first_row().map_or(Ok(0), |row| row.get("places"))?;
        match usize::try_from(places).unwrap_or(0).cmp(&self.options.slots()) {
            Ordering::Less => return Err(missing_places(key)),
            Ordering::Greater => return Err(too_narrow(key, places, self.options.slots())),
            Ordering::Equal => {}
        }
        held(&self.tabled).insert(route, key.route);
        Ok(())
    }
}

impl ClaimedSlot {
    /// Its route number and slot index.
    pub(crate) fn number(&self) -> (i64, i32) {
        (self.key.route, self.place)
    }

    /// Whether the dialogs of this slot go to any broker instance that a route leads to. The endpoint alone cannot show
    /// this, because it also shows an instance that was never named, once that instance has acknowledged a message.
    pub(crate) fn takes_any_instance(&self, spec: &DialogSpec) -> bool {
        Route::names_no_instance(self.key.route, spec)
    }

    /// Records the slot's new dialog.
    pub(crate) async fn fill(
        &self,
        session: &mut Session,
        dialog: Option<ConversationHandle>,
        sends: u64,
    ) -> Result<()> {
        let filled = statements::fill_place(&self.key, self.place, dialog, true, sends, 0);
        session.execute(&filled).await.map(drop)
    }
}

fn read_place(row: &Row) -> Result<(i32, Slot)> {
    let place = row.get("place")?;
    let Some(dialog) = row.get::<Option<ConversationHandle>>("conversation_handle")? else {
        return Ok((place, Slot::default()));
    };
    let count = |column: &str| row.get::<i64>(column).map(|count| u64::try_from(count).unwrap_or(0));
    let age = Duration::from_millis(count("age")?);
    let now = Instant::now();
    let begun_at = now.checked_sub(age).unwrap_or(now);
    Ok((place, Slot::restored(dialog, begun_at, count("sends")?, count("bytes")?)))
}

/// The error for a width below the table's. A different width would map a key to a different slot, and its messages
/// would lose their order.
fn too_narrow(key: &PlaceKey, places: i32, width: usize) -> Error {
    let pool = &key.pool;
    Error::config(format!(
        "pool {pool} was made with a width of {places}, not {width}: give all its processes the same, or \
         another name"
    ))
}

fn missing_places(key: &PlaceKey) -> Error {
    Error::new(
        ErrorKind::ObjectMissing,
        format!(
            "pool {} has fewer slots in ssbroker.pool_dialogs than its width for route {}, or they belong \
             to another route",
            key.pool, key.route
        ),
    )
}
