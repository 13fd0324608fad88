//! What no check tries. The verdicts say nothing about these features.

/// The parentheses name the statement files that a full run never sends, and the procedures that it never calls.
/// `tests/cli/verify/coverage.rs` compares them with a recording of a run.
pub(super) const NOT_TRIED: [&str; 16] = [
    "delivery between servers, with its endpoints, routes and certificates",
    "reroute, bench, the handlers that `init --language` writes, and the scripts of `setup print` other than `tables`",
    "the activator's ordered feeds, HTTP delivery and active/standby pairs",
    "the activator with a restricted login, because no login is created; a user without one gets its grants",
    "failover, restores and restarts of the server",
    "releasing jobs after a lost response (release_unanswered.sql)",
    "ssbroker.send on a MARS connection, and an outbox on the application's own connection",
    "counting the peer's pending messages before `end` on a disabled queue (pending_to_service.sql)",
    "recording that a command has ended a shared or a separate dialog (announce_end)",
    "a delayed message with a key whose dialog has ended or failed (take_over_slot)",
    "counting the pending messages of destinations that a pool forgets (count_pending_of_many.sql)",
    "moving pending replies to ssbroker.unsent without a permission on their contract (contract_lent.sql)",
    "delayed messages that require encryption",
    "propagating OpenTelemetry traces (validated_types.sql)",
    "TestBroker, which always uses the emulator (lease_conversation.sql)",
    "the console, the scaler and the .NET package",
];
