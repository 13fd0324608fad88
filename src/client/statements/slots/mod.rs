//! The dialog of a slot, which every process finds by its conversation group, and the locks by which senders show
//! that they are running.

pub(crate) mod committing;

use super::sending::bind_dialog;
use super::{Argument, DialogSpec, Statement};
use crate::client::error::server_codes::{GROUP_NOT_USABLE, RELATED_SERVICE_DIFFERS};
use crate::client::values::{ConversationHandle, PoolGroup};

/// How a request got the dialog of a slot. It returns this number as `origin`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Begun = 0,
    /// Begun, and the catalog does not show it to this login.
    Hidden = 1,
    Found = 2,
    /// The slot has no open dialog, and this one has ended or failed. It must be repaired first.
    Finished = 3,
}

impl Origin {
    pub(crate) fn of(number: i32) -> Self {
        [Self::Hidden, Self::Found, Self::Finished]
            .into_iter()
            .find(|it| *it as i32 == number)
            .unwrap_or(Self::Begun)
    }
}

/// Makes a session time out after two seconds when another transaction has locked a conversation group.
pub(crate) const SHORT_LOCK_TIMEOUT: &str = super::PATIENCE;

/// Locks the group of `@handle` in the open transaction and changes nothing: the lock outlives the rollback
/// (specification section 2.10). Errors other than a lock timeout are left to the statements that follow.
pub(super) const LOCK_GROUP: &str = "SAVE TRANSACTION ssb_before_lock; BEGIN TRY BEGIN CONVERSATION TIMER (@handle) \
     TIMEOUT = 1; END TRY BEGIN CATCH IF ERROR_NUMBER() = 1222 OR XACT_STATE() <> 1 THROW; END CATCH; ROLLBACK \
     TRANSACTION ssb_before_lock;";

/// Waits for the lock of a dialog's group, and keeps it until the transaction ends.
pub(crate) fn lock_group_of(handle: ConversationHandle) -> Statement<'static> {
    Statement::new(LOCK_GROUP).bind_handle("@handle", handle)
}

/// Declares what [`READ_DESTINATION`] sets.
const DESTINATION: &str = "DECLARE @own_service int, @own_contract int, @far_instance nvarchar(128);";

/// Reads where the new dialog `@handle` leads. A sender often cannot see its service or its contract in the catalog,
/// so a dialog that is begun and rolled back is the only way to learn their ids.
const READ_DESTINATION: &str = "SELECT @own_service = service_id, @own_contract = service_contract_id, @far_instance = \
     UPPER(far_broker_instance) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle;";

/// Whether an endpoint leads to the same destination. Its group does not say that, because two destinations can have
/// the same hash. An endpoint also shows a broker instance that was never named, once that has acknowledged a message.
const SAME_DESTINATION: &str = "far_service = @to AND service_id = @own_service AND service_contract_id = \
     @own_contract AND (@far_instance IS NULL OR UPPER(far_broker_instance) = @far_instance)";

/// Sets `@owner` to the part of a slot's group id that identifies this database.
pub(super) const READ_OWNER: &str = "DECLARE @owner nchar(8) = (SELECT LEFT(CONVERT(nchar(36), service_broker_guid), 8) FROM \
     sys.databases WITH (NOLOCK) WHERE database_id = DB_ID());";

/// Where that part begins in the text of the id.
const OWNER_AT: usize = PoolGroup::DESTINATION_LENGTH + 1;

/// Sets `@handle` to the dialog of a slot, in the open transaction, and returns one row: `origin`. The slot's groups
/// are `@related` and `@overflow`, and `begin` begins a dialog in the group `@slot`.
///
/// The first BEGIN DIALOG locks the group and is rolled back. The lock stays, so two processes cannot both begin a
/// dialog. The endpoints have no index on their group, so they are scanned only if the group exists. A scan without
/// locks can miss a row while pages split, so one that finds nothing is repeated.
pub(super) fn find_or_begin(begin: &str, skips_finished: bool) -> String {
    let finished = if skips_finished { "" } else { ", 'DI', 'ER'" };
    let [begun, hidden, found, is_finished] =
        [Origin::Begun, Origin::Hidden, Origin::Found, Origin::Finished].map(|origin| origin as i32);
    let [first, second] = ["@related", "@overflow"].map(|id| {
        format!("CAST(STUFF(CONVERT(nchar(36), {id}), {OWNER_AT}, 8, @owner) AS uniqueidentifier)")
    });
    let [slot_exists, first_exists, second_exists] = ["@slot", "@first_group", "@second_group"].map(|id| {
        format!(
            "EXISTS (SELECT 1 FROM sys.conversation_groups WITH (NOLOCK) WHERE conversation_group_id = {id})"
        )
    });
    format!(
        "{READ_OWNER} {DESTINATION} DECLARE @first_group uniqueidentifier = {first}, @second_group uniqueidentifier = \
         {second}, @slot uniqueidentifier, @found uniqueidentifier, @origin int, @scans int = 0; SET @slot = \
         @first_group; SAVE TRANSACTION ssb_before_begin; BEGIN TRY {begin} END TRY BEGIN CATCH IF ERROR_NUMBER() NOT \
         IN ({GROUP_NOT_USABLE}, {RELATED_SERVICE_DIFFERS}) OR XACT_STATE() <> 1 THROW; SET @slot = @second_group; \
         {begin} END CATCH; {READ_DESTINATION} IF NOT {slot_exists} SET @scans = 2; ROLLBACK TRANSACTION \
         ssb_before_begin; IF {first_exists} OR {second_exists} SET @scans = 2; WHILE @scans > 0 AND @found IS NULL \
         BEGIN SELECT TOP (1) @found = conversation_handle, @origin = CASE WHEN state IN ('SO', 'CO') THEN {found} ELSE \
         {is_finished} END FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_group_id IN (@first_group, \
         @second_group) AND {SAME_DESTINATION} AND state IN ('SO', 'CO'{finished}) ORDER BY CASE WHEN state IN ('SO', \
         'CO') THEN 0 ELSE 1 END, lifetime DESC, conversation_handle; SET @scans -= 1; END; IF @found IS NOT NULL SET \
         @handle = @found; ELSE BEGIN {begin} SET @origin = CASE WHEN @own_service IS NULL THEN {hidden} ELSE {begun} \
         END; END; SELECT @origin AS origin;"
    )
}

/// The dialogs to a destination that our side has not ended, from one scan: those of its slots, whose groups start
/// like one of `slots`, and those that a pool of an earlier version owned, if that pool's application lock is free.
/// Rows, in the order in which [`find_or_begin`] prefers them: `conversation_handle`, `conversation_group_id`,
/// `state` and `is_in_slot`.
///
/// It must run outside a transaction, and may leave one open if it fails.
pub(crate) fn dialogs_to(spec: &DialogSpec, slots: [PoolGroup; 2], owned: PoolGroup) -> Statement<'_> {
    let prefix = |group: &str, length| format!("LEFT(CONVERT(nchar(36), {group}), {length})");
    let [row, first, second, owned_prefix] = ["conversation_group_id", "@slots", "@overflow", "@group"]
        .map(|group| prefix(group, PoolGroup::DESTINATION_LENGTH));
    let (begin, owner) = (spec.begin_text(), prefix("conversation_group_id", PoolGroup::OWNER_LENGTH));
    let statement = Statement::look(format!(
        "SET NOCOUNT ON; {READ_OWNER} {DESTINATION} DECLARE @handle uniqueidentifier; DECLARE @dialogs TABLE \
         (conversation_handle uniqueidentifier, conversation_group_id uniqueidentifier, state char(2), lifetime \
         datetime, far_service nvarchar(256), far_broker_instance nvarchar(128), service_id int, service_contract_id \
         int); INSERT INTO @dialogs SELECT conversation_handle, conversation_group_id, state, lifetime, far_service, \
         far_broker_instance, service_id, service_contract_id FROM sys.conversation_endpoints WITH (NOLOCK) WHERE \
         is_initiator = 1 AND far_service = @to AND state IN ('SO', 'CO', 'DI', 'ER') AND ({row} IN ({first}, \
         {second}) OR ({row} = {owned_prefix} AND APPLOCK_TEST(N'public', N'ssbroker.pool.' + {owner}, N'Exclusive', \
         N'Session') = 1)); IF @@ROWCOUNT > 0 BEGIN BEGIN TRANSACTION; {begin} {READ_DESTINATION} ROLLBACK TRANSACTION; \
         END; SELECT conversation_handle, conversation_group_id, state, CASE WHEN {row} <> {owned_prefix} AND \
         RIGHT({owner}, 8) = @owner THEN 1 ELSE 0 END AS is_in_slot FROM @dialogs WHERE {SAME_DESTINATION} ORDER BY \
         lifetime DESC, conversation_handle;"
    ));
    let id = |group: PoolGroup| Argument::Value(group.id().as_uuid().into());
    bind_dialog(statement, spec).bind_group(owned.id()).bind("@slots", "uniqueidentifier", id(slots[0])).bind(
        "@overflow",
        "uniqueidentifier",
        id(slots[1]),
    )
}

/// Compares what an initiator has sent with what its target has received, which needs no permission. One row:
/// `pending`, NULL if something was sent and the target's endpoint is not in this database.
pub(crate) fn not_arrived(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(
        "DECLARE @id uniqueidentifier, @sent bigint, @received bigint; SELECT @id = conversation_id, @sent = \
         send_sequence FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_handle = @handle; SELECT \
         @received = receive_sequence FROM sys.conversation_endpoints WITH (NOLOCK) WHERE conversation_id = @id AND \
         is_initiator = 0; SELECT CASE WHEN @sent = 0 THEN @sent ELSE @sent - @received END AS pending;",
    )
    .bind_handle("@handle", handle)
}

/// Takes the shared lock of a destination's senders until the session ends.
pub(crate) fn join_senders(destination: u32) -> Statement<'static> {
    let text = "EXEC sp_getapplock @Resource = @resource, @LockMode = N'Shared', @LockOwner = N'Session';";
    about_senders(text, destination)
}

pub(crate) fn leave_senders(destination: u32) -> Statement<'static> {
    about_senders("EXEC sp_releaseapplock @Resource = @resource, @LockOwner = N'Session';", destination)
}

/// Returns one row: `is_alone`, 1 if no other session holds the lock of a destination's senders.
pub(crate) fn is_only_sender(destination: u32) -> Statement<'static> {
    let text =
        "SELECT CAST(APPLOCK_TEST(N'public', @resource, N'Exclusive', N'Session') AS int) AS is_alone;";
    about_senders(text, destination)
}

fn about_senders(text: &'static str, destination: u32) -> Statement<'static> {
    let resource = format!("ssbroker.senders.{destination:08X}");
    Statement::new(text).bind("@resource", "nvarchar(255)", Argument::Value(resource.into()))
}
