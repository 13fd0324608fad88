//! The simulation with an application's triggers that write the watched table, in every order.
//!
//! After each write, each copy equals the table or the watch is stale. Change tracking is never stale, and neither is
//! a first trigger after plain statements.

use std::ops::Range;

use super::super::definition::Capture;
use super::copy::Rule;
use super::in_world;
use super::world::World;

/// Where the application's trigger runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    /// It has taken that place from the watch.
    First,
    Unordered,
    Last,
    /// On a table that a cascade changes.
    Child,
}

const PLACES: [Place; 4] = [Place::First, Place::Unordered, Place::Last, Place::Child];

/// What the application's trigger does to the watched table `#`.
const EFFECTS: [&str; 5] = [
    "UPDATE # SET stamp = ISNULL(stamp, 0) + 1",
    "UPDATE # SET shown = 1 - shown",
    "DELETE FROM # WHERE a = 1",
    "UPDATE # SET id = CONCAT(RTRIM(id), '0'), a = 0 WHERE a = 1",
    "INSERT INTO # (id, tenant, shown) SELECT DISTINCT UPPER(id), 0, 1 FROM deleted WHERE id NOT IN (SELECT id FROM #)",
];

/// This many consecutive seeds combine each place with each effect.
const ROUND: u64 = (PLACES.len() * EFFECTS.len()) as u64;

async fn add_trigger(world: &World, place: Place, effect: &str) {
    let table = &world.name;
    let target = if place == Place::Child { "child" } else { table.as_str() };
    world
        .sql(&format!(
            "SELECT id INTO dbo.child FROM dbo.{table};
             ALTER TABLE dbo.child ADD FOREIGN KEY (id) REFERENCES dbo.{table} (id) ON UPDATE CASCADE ON DELETE CASCADE;"
        ))
        .await;
    world
        .sql(&format!(
            "CREATE TRIGGER dbo.other ON dbo.{target} AFTER INSERT, UPDATE, DELETE AS IF TRIGGER_NESTLEVEL() = 1 {};",
            effect.replace('#', table)
        ))
        .await;

    for statement in ["INSERT", "UPDATE", "DELETE"] {
        if place == Place::First && world.capture.get() == Capture::Trigger {
            world
                .sql(&format!("EXEC sp_settriggerorder 'dbo.ssbroker_watch_{table}', 'None', '{statement}';"))
                .await;
        }
        if matches!(place, Place::First | Place::Last) {
            world.sql(&format!("EXEC sp_settriggerorder 'dbo.other', '{place:?}', '{statement}';")).await;
        }
    }
    world.refresh(false).await.unwrap();
    world.settle().await;
}

/// Each write comes with whether it is a MERGE.
fn writes(world: &World, random: &mut fastrand::Rng) -> [(String, bool); 4] {
    let table = &world.name;
    let mut rows = [0, 1, 2];
    random.shuffle(&mut rows);
    let [first, second, third, new, moved] =
        [rows[0], rows[1], rows[2], 3, 4].map(|row| world.schema.borrow().id_of(row, 0));

    let merge = format!(
        "MERGE {table} AS t USING (VALUES ({first}), ({new})) AS s (id) ON s.id = t.id WHEN MATCHED THEN UPDATE SET a = 1, shown = 1
         WHEN NOT MATCHED THEN INSERT (id, tenant, shown, a) VALUES (s.id, 0, 1, 1)
         WHEN NOT MATCHED BY SOURCE AND t.id = {third} THEN DELETE;"
    );
    let mut writes = [
        (merge, true),
        (format!("UPDATE {table} SET id = {moved}, a = 1 WHERE id = {second};"), false),
        (format!("DELETE FROM {table} WHERE id = {third};"), false),
        (format!("BEGIN TRANSACTION; UPDATE {table} SET b = 1; UPDATE {table} SET b = 2; COMMIT;"), false),
    ];
    random.shuffle(&mut writes);
    writes
}

/// Checks the copies and repairs them. Returns whether one was wrong.
async fn check(world: &World, may_be_stale: bool) -> bool {
    world.settle().await;
    let (is_stale, difference) = (world.is_stale().await, world.difference().await);
    assert!(is_stale || difference.is_none(), "{}: healthy, but {difference:?}", world.history());
    if is_stale {
        assert!(
            may_be_stale && world.capture.get() == Capture::Trigger,
            "{}: stale without a reason",
            world.history()
        );
        world.refresh(false).await.unwrap();
        world.settle().await;
        assert_eq!((world.is_stale().await, world.difference().await), (false, None), "{}", world.history());
    }
    difference.is_some()
}

/// Returns the place of the application's trigger if it has made a copy wrong.
async fn simulate(world: &mut World, seed: u64) -> Option<Place> {
    let mut random = fastrand::Rng::with_seed(seed);
    let number = usize::try_from(seed).unwrap();
    let (place, effect) = (PLACES[number % PLACES.len()], EFFECTS[number % EFFECTS.len()]);
    // With a multiple of four, the consumers do not fail. Two of seven seeds have `--where`.
    world.begin(4 * seed, seed % 3 == 1, false).await;
    world.note(format!("{place:?} trigger with {effect}"));
    add_trigger(world, place, effect).await;

    let mut was_wrong = false;
    for (write, is_merge) in writes(world, &mut random) {
        world.note(write.clone());
        world.try_write(&write).await;
        was_wrong |= check(world, is_merge || matches!(place, Place::First | Place::Child)).await;
    }
    world.note("concurrent writers".to_owned());
    tokio::join!(world.write_some(random.fork()), world.write_some(random.fork()));
    was_wrong |= check(world, true).await;

    world.sql("DROP TABLE dbo.child;").await;
    world.end().await;
    was_wrong.then_some(place)
}

fn run(capture: Capture, seeds: Range<u64>) -> Vec<Place> {
    let mut harmful = Vec::new();
    in_world(capture, Rule::ComparesSeq, seeds.start, async |world| {
        for seed in seeds {
            harmful.extend(simulate(world, seed).await);
        }
    });
    harmful
}

#[test]
#[ignore = "slow, portable"]
fn a_trigger_watch_is_stale_whenever_another_trigger_makes_its_copy_wrong() {
    let harmful = run(Capture::Trigger, 0..ROUND);
    assert!(PLACES.iter().all(|place| harmful.contains(place)), "only {harmful:?} have reversed events");
}

#[test]
fn other_triggers_do_not_harm_a_tracking_watch() {
    assert_eq!(run(Capture::Tracking, 0..ROUND), []);
}

/// Seven rounds give each combination a `--where`.
#[test]
#[ignore = "slow"]
fn further_seeds_leave_no_reversed_events_behind_a_healthy_watch() {
    run(Capture::Trigger, ROUND..7 * ROUND);
}
