//! Users with only the grants that docs/operations/permissions.md lists.

const PASSWORD: &str = "Simulation-1";

/// Replaces the login of a connection string.
pub(super) fn as_user(connection: &str, user: &str) -> String {
    format!("{connection};User ID={user};Password={PASSWORD}")
}

pub(super) fn create_user(user: &str) -> String {
    format!("CREATE LOGIN [{user}] WITH PASSWORD = N'{PASSWORD}'; CREATE USER [{user}] FOR LOGIN [{user}];")
}

/// For a user that receives, replies and ends conversations.
pub(super) fn grants_of_receiver(user: &str, service: &str, queue: &str) -> String {
    format!(
        "ALTER AUTHORIZATION ON SERVICE::[{service}] TO [{user}];
         GRANT RECEIVE ON {queue} TO [{user}];
         ALTER ROLE ssbroker_consumer ADD MEMBER [{user}];
         ALTER ROLE ssbroker_sender ADD MEMBER [{user}];"
    )
}

/// For a user that sends, and reads its own queue. Its service and queue have its name.
pub(super) fn grants_of_sender(user: &str, target: &str, contracts: &[&str]) -> String {
    let mut grants = grants_of_receiver(user, user, user);
    grants += &format!("GRANT SEND ON SERVICE::[{target}] TO [{user}];");
    grants
        .extend(contracts.iter().map(|name| format!("GRANT REFERENCES ON CONTRACT::[{name}] TO [{user}];")));
    grants
}
