//! Restores the database objects of a release, and compares them with those of a new installation.

use std::collections::BTreeSet;

use super::{OBJECTS, Release};
use crate::pump::stage::Stage;
use crate::support::{Embedded, InDatabase, run_script};

pub(in crate::released) const UPGRADE: [&str; 4] = ["setup", "upgrade", "--yes", "--json"];

/// One line for each of ssbroker's objects, columns, index columns, definitions and permissions. It leaves out
/// `pool_dialogs`, which only an upgraded database has.
const CATALOG: &str = "
    SELECT CONCAT(SCHEMA_NAME(o.schema_id), N'.', o.name, N': ', fact.text) FROM sys.objects AS o CROSS APPLY (
        SELECT CAST(o.type_desc AS nvarchar(max)) COLLATE DATABASE_DEFAULT
        UNION ALL SELECT lock_escalation_desc COLLATE DATABASE_DEFAULT FROM sys.tables WHERE object_id = o.object_id
        UNION ALL SELECT CONCAT_WS(N' ', column_id, name, TYPE_NAME(user_type_id), max_length, is_nullable)
        FROM sys.columns WHERE object_id = o.object_id
        UNION ALL SELECT CONCAT_WS(N' ', i.name, i.type, i.has_filter, COL_NAME(c.object_id, c.column_id), c.key_ordinal)
        FROM sys.indexes AS i JOIN sys.index_columns AS c ON c.object_id = i.object_id AND c.index_id = i.index_id
        WHERE i.object_id = o.object_id
        UNION ALL SELECT SUBSTRING(definition, CHARINDEX(N'[', definition), 1000000) FROM sys.sql_modules WHERE object_id = o.object_id
        UNION ALL SELECT CONCAT_WS(N' ', state_desc, permission_name, USER_NAME(grantee_principal_id)) COLLATE DATABASE_DEFAULT
        FROM sys.database_permissions WHERE class = 1 AND major_id = o.object_id
    ) AS fact (text)
    WHERE (SCHEMA_NAME(o.schema_id) LIKE N'ssbroker%' OR o.name LIKE N'ssbroker%') AND o.name NOT LIKE N'PK[_][_]%'
        AND o.name NOT LIKE N'%pool[_]dialogs%';";

pub(in crate::released) async fn restore(scripts: impl IntoIterator<Item: AsRef<str>>) -> Stage {
    restore_on_server(scripts).await.0
}

pub(in crate::released) async fn restore_on_server(
    scripts: impl IntoIterator<Item: AsRef<str>>,
) -> (Stage, std::sync::Arc<InDatabase>) {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::empty(server.clone()).await;
    for script in scripts {
        run_script(&stage.broker, script.as_ref()).await;
    }
    (stage, server)
}

pub(in crate::released) async fn catalog(stage: &Stage) -> BTreeSet<String> {
    stage.sql(CATALOG).await.iter().map(|row| row.get::<String>(0).unwrap().trim_end().to_owned()).collect()
}

pub(in crate::released) fn assert_same(upgraded: &BTreeSet<String>, fresh: &BTreeSet<String>) {
    let (extra, missing) = (Vec::from_iter(upgraded - fresh), Vec::from_iter(fresh - upgraded));
    assert!(extra.is_empty() && missing.is_empty(), "only upgraded: {extra:#?}\nonly new: {missing:#?}");
}

#[tokio::main(flavor = "current_thread", start_paused = true)]
pub(in crate::released) async fn assert_upgrade_equals_installation(release: Release) {
    let upgraded = restore(release.scripts()).await;
    let fresh = restore([OBJECTS]).await;
    upgraded.succeed(&UPGRADE).await;
    fresh.install().await;
    for command in [
        "watch add dbo.Orders --capture trigger --no-queue --yes",
        "watch subscribe Orders search --yes",
        "watch add dbo.Prices --capture tracking --yes",
    ] {
        fresh.succeed(&Vec::from_iter(command.split(' '))).await;
    }
    let expected = catalog(&fresh).await;
    assert_same(&catalog(&upgraded).await, &expected);
    for column in ["queue_name 1", "due 2", "lease 0", "leased_until 0", "lost_leases 0"] {
        assert!(
            expected.contains(&format!("ssbroker.work_items: ix_work_items_due 2 0 {column}")),
            "{column}"
        );
    }
}
