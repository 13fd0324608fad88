//! The migrations that deployments and administrators apply to a watched table.

use std::time::Duration;

use ssbroker_emulator::{Fault, Trigger};

use super::super::definition::{Backfill, Capture};
use super::world::{COMMANDS, OWN_QUEUE, Schema, World};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Migration {
    AddColumn,
    DropColumn,
    RenameColumn,
    RenameColumnForAWhile,
    WidenNumber,
    WidenText,
    AddIndex,
    ExtendKey,
    RenameKey,
    WidenKey,
    DropKey,
    RenameTable,
    SwapTable,
    RebuildTable,
    Truncate,
    StopCaptureForAWhile,
    StopCapture,
    AddStampingTrigger,
    Reload,
    FailedRefresh,
    FailedRemove,
    DropQueueForAWhile,
    DropSubscriberForAWhile,
    ChangeCapture,
    ChangeOrderKey,
    PurgeDeadLetters,
    RespellKeys,
}

use Migration as M;

impl Migration {
    pub(super) const ALL: [Self; 27] = [
        M::AddColumn,
        M::DropColumn,
        M::RenameColumn,
        M::RenameColumnForAWhile,
        M::WidenNumber,
        M::WidenText,
        M::AddIndex,
        M::ExtendKey,
        M::RenameKey,
        M::WidenKey,
        M::DropKey,
        M::RenameTable,
        M::SwapTable,
        M::RebuildTable,
        M::Truncate,
        M::StopCaptureForAWhile,
        M::StopCapture,
        M::AddStampingTrigger,
        M::Reload,
        M::FailedRefresh,
        M::FailedRemove,
        M::DropQueueForAWhile,
        M::DropSubscriberForAWhile,
        M::ChangeCapture,
        M::ChangeOrderKey,
        M::PurgeDeadLetters,
        M::RespellKeys,
    ];

    /// Whether a healthy watch must stay healthy.
    pub(super) fn is_harmless(self) -> bool {
        matches!(
            self,
            M::WidenText
                | M::AddIndex
                | M::AddStampingTrigger
                | M::Reload
                | M::FailedRefresh
                | M::FailedRemove
                | M::ChangeCapture
                | M::ChangeOrderKey
                | M::RespellKeys
        )
    }

    pub(super) async fn apply(self, world: &World, random: &mut fastrand::Rng) {
        let Schema { table, id, key, values, has_text_key, .. } = world.schema.borrow().clone();
        let (new, value) = (world.new_name(), values[0].clone());
        let alter = |change: String| format!("ALTER TABLE dbo.{table} {change};");
        let rename = |from: &str, to: &str| format!("EXEC sp_rename 'dbo.{table}.{from}', '{to}', 'COLUMN';");
        let change = |change: &dyn Fn(&mut Schema)| change(&mut world.schema.borrow_mut());
        match self {
            M::AddColumn => {
                world.sql(&alter(format!("ADD {new} int NULL"))).await;
                change(&|it| it.values.push(new.clone()));
            }
            M::DropColumn if values.len() > 1 => {
                world.sql(&alter(format!("DROP COLUMN {value}"))).await;
                change(&|it| drop(it.values.remove(0)));
            }
            M::DropColumn => {}
            M::RenameColumn | M::RenameColumnForAWhile => {
                world.sql(&rename(&value, &new)).await;
                change(&|it| it.values[0].clone_from(&new));
                if self == M::RenameColumnForAWhile {
                    world.write_some(random.fork()).await;
                    world.settle().await;
                    world.sql(&rename(&new, &value)).await;
                    change(&|it| it.values[0].clone_from(&value));
                }
            }
            M::WidenNumber => drop(world.sql(&alter(format!("ALTER COLUMN {value} bigint NULL"))).await),
            M::WidenText => drop(world.sql(&alter("ALTER COLUMN note varchar(90) NULL".to_owned())).await),
            M::AddIndex => drop(world.sql(&format!("CREATE INDEX {new} ON dbo.{table} (tenant);")).await),
            M::ExtendKey => set_key(world, "", vec![id, "tenant".to_owned()]).await,
            M::WidenKey => {
                let wider = if has_text_key { "varchar(20)" } else { "bigint" };
                set_key(world, &alter(format!("ALTER COLUMN {id} {wider} NOT NULL")), key).await;
            }
            M::DropKey => set_key(world, "", Vec::new()).await,
            M::RenameKey => {
                world.sql(&rename(&id, &new)).await;
                change(&|it| {
                    it.key.iter_mut().take(1).for_each(|first| first.clone_from(&new));
                    it.id.clone_from(&new);
                });
            }
            M::RenameTable => {
                move_table(world).await;
                world.sql(&format!("EXEC sp_rename 'dbo.{table}', '{new}';")).await;
                change(&|it| it.table.clone_from(&new));
            }
            M::SwapTable | M::RebuildTable => replace_table(world, self == M::SwapTable).await,
            M::Truncate => drop(world.sql(&format!("TRUNCATE TABLE dbo.{table};")).await),
            M::StopCapture | M::StopCaptureForAWhile => {
                stop_capture(world, self == M::StopCapture, random).await
            }
            M::AddStampingTrigger => {
                let stamp =
                    format!("IF TRIGGER_NESTLEVEL() = 1 UPDATE dbo.{table} SET stamp = ISNULL(stamp, 0) + 1");
                let exists = format!(
                    "OBJECT_ID(N'dbo.{table}') = (SELECT parent_id FROM sys.triggers WHERE object_id = @@PROCID)"
                );
                world
                    .sql(&format!(
                        "CREATE TRIGGER dbo.{new} ON dbo.{table} AFTER INSERT, UPDATE AS IF {exists} {stamp};"
                    ))
                    .await;
            }
            M::RespellKeys => {
                for spelling in [format!("UPPER(RTRIM({id})) + ' '"), format!("LOWER(RTRIM({id}))")] {
                    world.sql(&format!("UPDATE dbo.{table} SET {id} = {spelling};")).await;
                    write_and_wait(world, random).await;
                }
            }
            _ => self.run_commands(world, random).await,
        }
    }

    /// The migrations that are commands of ssbroker and leave the table alone.
    async fn run_commands(self, world: &World, random: &mut fastrand::Rng) {
        match self {
            M::Reload => {
                restore_key(world).await;
                world.refresh(true).await.unwrap();
            }
            M::FailedRefresh | M::FailedRemove => fail_command(world, self == M::FailedRemove, random).await,
            M::DropQueueForAWhile => drop_queue(world, random).await,
            M::DropSubscriberForAWhile => {
                world.unsubscribe().await;
                write_and_wait(world, random).await;
                world.subscribe().await;
            }
            M::ChangeCapture => {
                restore_key(world).await;
                let capture = if world.capture.get() == Capture::Trigger {
                    Capture::Tracking
                } else {
                    Capture::Trigger
                };
                world.add(Backfill::Never, |watch| (watch.capture, watch.filter) = (capture, None)).await;
            }
            M::ChangeOrderKey => {
                restore_key(world).await;
                world
                    .add(Backfill::Never, |watch| {
                        watch.key = watch.key.is_none().then(|| "tenant".to_owned())
                    })
                    .await;
            }
            M::PurgeDeadLetters => {
                world.settle().await;
                world.server.dead_letters().purge(None, Duration::ZERO).await.unwrap();
            }
            _ => unreachable!("{self:?} changes the table"),
        }
    }
}

/// Writes, and waits until the pump has dealt with those changes.
async fn write_and_wait(world: &World, random: &mut fastrand::Rng) {
    world.write_some(random.fork()).await;
    tokio::time::sleep(Duration::from_millis(600)).await;
}

/// `--no-queue`, and later `--with-queue` with or without `--backfill`.
async fn drop_queue(world: &World, random: &mut fastrand::Rng) {
    restore_key(world).await;
    world.stop_consumers(OWN_QUEUE);
    world.add(Backfill::Never, |watch| watch.has_queue = false).await;
    write_and_wait(world, random).await;
    let backfill = if random.bool() { Backfill::Once } else { Backfill::Never };
    world.add(backfill, |watch| watch.has_queue = true).await;
    world.start_consumers(OWN_QUEUE);
}

/// Restores the primary key if the table has lost it.
pub(super) async fn restore_key(world: &World) {
    let Schema { id, key, .. } = world.schema.borrow().clone();
    if key.is_empty() {
        set_key(world, "", vec![id]).await;
    }
}

/// Drops the primary key, runs `between`, and creates a key with these columns, in one transaction.
async fn set_key(world: &World, between: &str, key: Vec<String>) {
    let table = world.schema.borrow().table.clone();
    let columns = key.join(", ");
    let add = format!(
        "WITH numbered AS (SELECT ROW_NUMBER() OVER (PARTITION BY {columns} ORDER BY tenant) AS n FROM dbo.{table})
         DELETE FROM numbered WHERE n > 1; ALTER TABLE dbo.{table} ADD CONSTRAINT {} PRIMARY KEY ({columns});",
        world.new_name()
    );
    world
        .sql(&format!(
            "SET XACT_ABORT ON; BEGIN TRANSACTION; {}
             DECLARE @drop nvarchar(max) = (SELECT N'ALTER TABLE dbo.{table} DROP CONSTRAINT ' + name FROM sys.key_constraints
                 WHERE parent_object_id = OBJECT_ID(N'dbo.{table}'));
             IF @drop IS NOT NULL EXEC (@drop); {between} {} COMMIT; SET XACT_ABORT OFF;",
            stop_tracking(&table),
            if key.is_empty() { "" } else { &add }
        ))
        .await;
    world.schema.borrow_mut().key = key;
}

fn stop_tracking(table: &str) -> String {
    format!(
        "IF EXISTS (SELECT 1 FROM sys.change_tracking_tables WHERE object_id = OBJECT_ID(N'dbo.{table}'))
             ALTER TABLE dbo.{table} DISABLE CHANGE_TRACKING;"
    )
}

/// A watch finds its table by the name or the id that it had at the last refresh. So it needs a refresh between two
/// migrations that change them, as the manual says.
async fn move_table(world: &World) {
    if world.has_moved.get() {
        restore_key(world).await;
        world.refresh(false).await.unwrap();
    }
    world.has_moved.set(true);
}

/// A new table with some of the rows takes the name. After a swap, the old table is kept and emptied.
async fn replace_table(world: &World, is_swap: bool) {
    move_table(world).await;
    let Schema { table, id, key, .. } = world.schema.borrow().clone();
    let (new, old, left_out) = (world.new_name(), world.new_name(), world.schema.borrow().id_of(1, 0));
    let add_key = format!(
        "ALTER TABLE dbo.{new} ADD CONSTRAINT {} PRIMARY KEY ({});",
        world.new_name(),
        key.join(", ")
    );
    let (retire, clean_up) = match is_swap {
        true => (format!("EXEC sp_rename 'dbo.{table}', '{old}';"), format!("DELETE FROM dbo.{old};")),
        false => (format!("DROP TABLE dbo.{table};"), String::new()),
    };
    world
        .sql(&format!(
            "SET XACT_ABORT ON; BEGIN TRANSACTION; SELECT * INTO dbo.{new} FROM dbo.{table} WITH (TABLOCKX) WHERE {id} <> {left_out}; {}
             {retire} EXEC sp_rename 'dbo.{new}', '{table}'; {clean_up} COMMIT; SET XACT_ABORT OFF;",
            if key.is_empty() { "" } else { &add_key }
        ))
        .await;
}

/// Drops the trigger or disables change tracking permanently, or disables either for a few writes.
async fn stop_capture(world: &World, is_for_good: bool, random: &mut fastrand::Rng) {
    let Schema { table, key, .. } = world.schema.borrow().clone();
    let (stop, resume) = match world.capture.get() {
        Capture::Trigger if is_for_good => {
            (format!("DROP TRIGGER IF EXISTS dbo.ssbroker_watch_{};", world.name), None)
        }
        Capture::Trigger => (
            format!("DISABLE TRIGGER ALL ON dbo.{table};"),
            Some(format!("ENABLE TRIGGER ALL ON dbo.{table};")),
        ),
        Capture::Tracking => {
            let resume = format!("ALTER TABLE dbo.{table} ENABLE CHANGE_TRACKING;");
            (stop_tracking(&table), Some(resume).filter(|_| !is_for_good && !key.is_empty()))
        }
    };
    world.sql(&stop).await;
    if let Some(resume) = resume {
        world.write_some(random.fork()).await;
        world.sql(&resume).await;
    }
}

/// Runs a command that gets an error, or loses its connection, at a random statement before its commit.
async fn fail_command(world: &World, is_remove: bool, random: &mut fastrand::Rng) {
    restore_key(world).await;
    let faults = world.server.emulator().faults();
    let fault = if random.bool() { Fault::CutBefore } else { Fault::Deadlock };
    let statement = Trigger::statement().of_application(COMMANDS);
    let anywhere = faults.plan(statement.clone().nth(random.u64(1..120)), fault);
    // A removal must never complete.
    let last = statement.containing("DELETE FROM [ssbroker_internal].[watches]");
    let at_last = is_remove.then(|| faults.plan(last, Fault::CutBefore));
    let outcome =
        if is_remove { world.remove(&world.name).await } else { world.refresh(random.bool()).await };
    assert!(outcome.is_err() || !is_remove, "{}", world.history());
    at_last.iter().chain([&anywhere]).for_each(|planned| planned.end());
}
