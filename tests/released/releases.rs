//! The releases after the first one, and the functions of `checks.rs` that each gets.

use super::release::Release;

/// Defines a module for each release, with its constant `RELEASE` and its tests.
macro_rules! releases {
    ($($folder:ident, $version:literal, $commit:literal, $schema:literal, [$($default:ident),*], [$($slow:ident),*];)*) => {
        pub(super) const ALL: &[Release] = &[$($folder::RELEASE),*];

        $(
            #[doc = concat!("Version ", $version, ", commit ", $commit, ".")]
            pub(super) mod $folder {
                use crate::released::release::Release;
                use crate::released::{checks, $folder::SCRIPTS};

                pub(in crate::released) const RELEASE: Release =
                    Release { folder: stringify!($folder), schema: $schema, scripts: &SCRIPTS };

                $(where_supported!($default, #[test] fn $default() { checks::$default(RELEASE) });)*

                // `.ci/ignored-tests` reads a test's name from the source, so it must not be a variable.
                $(where_supported!($slow, mod $slow {
                    #[test]
                    #[ignore = "slow, portable"]
                    fn the_recording_still_works() {
                        super::checks::$slow(super::RELEASE);
                    }
                });)*
            }
        )*
    };
}

/// The configurations and state folders were recorded on Unix.
#[rustfmt::skip]
macro_rules! where_supported {
    (configuration, $test:item) => { #[cfg(unix)] $test };
    (state_folder, $test:item) => { #[cfg(unix)] $test };
    ($check:ident, $test:item) => { $test };
}

// Folder, version, commit, schema version, checks in the default set, and slow checks.
releases! {
    leases_and_snapshots,    "0.1.0", "2d4904c",   0, [configuration, snapshot], [commands];
    pump_and_watches,        "0.1.0", "b631b5d9",  1, [configuration, snapshot, state_folder], [commands];
    subscribers_and_console, "0.1.1", "002fba74",  2, [configuration, snapshot, state_folder], [commands];
    jobs_and_servers,        "0.2.0", "0021b412",  3, [configuration, snapshot, state_folder], [commands, upgrade];
    schedules_and_history,   "0.3.0", "21f36eab",  4, [configuration, snapshot, state_folder], [commands, upgrade];
    separate_dialogs,        "0.4.0", "5ee63795",  5, [configuration, snapshot, commands], [state_folder, upgrade];
    recorded_targets,        "0.5.0", "d29c1d16",  6, [configuration, snapshot], [commands, state_folder, upgrade];
    stored_rejections,       "0.6.0", "ad0acdc6",  7, [snapshot], [commands, upgrade];
    unread_errors,           "0.7.0", "17e6fa89",  8, [snapshot], [commands, upgrade];
    kept_errors,             "0.8.0", "b841e8c2",  9, [], [upgrade];
    finishing_procedures,    "0.9.0", "cd22491d", 10, [snapshot], [upgrade];
    launched_workers,       "0.10.0", "8a9e6933", 11, [configuration, snapshot], [upgrade];
}
