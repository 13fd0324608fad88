//! The script of `ssbroker init` beside another team's application of the same name.

use super::init::Project;
use super::teams::PASSWORD;

const FIRST_TEAM: &str = "--kind worker --login ea --worker-login w --sender-login shop";

impl Project {
    /// The application `billing` is set up, and the logins `w` and `lab` exist too.
    async fn with_billing(options: &str) -> Self {
        let project = Self::new().await;
        for login in ["w", "lab"] {
            project.server.batch(&format!("CREATE LOGIN {login} WITH PASSWORD = N'{PASSWORD}';")).await;
        }
        project.run(&format!("init billing --minimal {options} -- sh"), 0).await;
        project.run("setup run setup.sql", 0).await;
        project
    }

    /// Writes `lab/setup.sql` in an empty folder.
    async fn init_second_team(&self, options: &str) {
        std::fs::remove_dir_all(self.folder.path().join("lab")).ok();
        self.run(&format!("init billing --minimal --dir lab {options} -- sh"), 0).await;
    }

    /// Runs the statements that a stopped script has printed.
    pub(super) async fn consent(&self, printed: &str) {
        let statements = printed.split_once("this script again:").unwrap_or_else(|| panic!("{printed}")).1;
        self.server.batch(&statements[..=statements.rfind("];").unwrap()]).await;
    }

    async fn owners_and_grants(&self) -> (String, String, i32) {
        let grants = self.count("sys.database_permissions").await;
        (self.owner_of("//billing/service").await, self.owner_of("//billing/client").await, grants)
    }
}

#[tokio::test]
async fn a_second_team_takes_no_service_even_if_its_tool_goes_on() {
    let project = Project::with_billing(FIRST_TEAM).await;
    let before = project.owners_and_grants().await;
    project.write("lenient.sql", ":on error ignore\n:r lab/setup.sql\n");

    for (options, expected) in [
        ("--kind worker --login ea --worker-login lab", "//billing/service belongs to the user w."),
        ("--kind worker --login lab", "//billing/service belongs to the user w."),
        ("--kind feed --login ea", "//billing/service belongs to the user w."),
        ("--kind feed --sender-login lab", "//billing/client belongs to the user shop."),
    ] {
        project.init_second_team(options).await;

        let printed = project.run("setup run lenient.sql", 1).await;

        assert!(printed.contains(expected) && !printed.contains("Created"), "{options}: {printed}");
        assert_eq!(project.owners_and_grants().await, before, "{options}");
    }
}

#[tokio::test]
async fn only_the_folder_that_has_the_application_takes_a_service_of_dbo_or_of_its_activator() {
    for (first, owner) in [("--kind feed", "dbo"), ("--kind feed --login ea", "ea")] {
        let project = Project::with_billing(first).await;
        project.init_second_team("--kind worker --login ea --worker-login lab").await;

        let printed = project.run("setup run lab/setup.sql", 1).await;

        assert!(printed.contains(&format!("//billing/service belongs to the user {owner}.")), "{printed}");
        project.run(&format!("init billing --minimal --force {FIRST_TEAM} -- sh"), 0).await;
        project.run("setup run setup.sql", 0).await;
        assert_eq!(project.owner_of("//billing/service").await, "w");
    }
}

#[tokio::test]
async fn the_printed_statements_hand_both_services_over_and_the_other_senders_stay() {
    for options in
        ["--kind worker --worker-login lab --sender-login lab", "--kind feed --login lab --sender-login lab"]
    {
        let project = Project::with_billing(FIRST_TEAM).await;
        project.init_second_team(options).await;

        project.consent(&project.run("setup run lab/setup.sql", 1).await).await;
        let printed = project.run("setup run lab/setup.sql", 0).await;

        assert!(printed.contains("//billing/service from w to lab"), "{printed}");
        assert_eq!(project.owner_of("//billing/client").await, "lab");
        let sends = "sys.database_permissions WHERE type = 'SN' AND grantee_principal_id = USER_ID(N'shop')";
        assert_eq!(project.count(sends).await, 1);
    }
}

#[tokio::test]
async fn a_script_without_logins_stops_at_the_queue_of_another_activator() {
    let project = Project::with_billing(FIRST_TEAM).await;
    project.run("init tests --minimal --dir lab --kind worker -- sh", 0).await;
    project.run("setup run lab/setup.sql", 0).await;
    project.run("init billing --add --dir lab --kind worker -- sh", 0).await;

    let printed = project.run("setup run lab/billing-setup.sql", 1).await;

    assert!(printed.contains("notifies another activator"), "{printed}");
    project.consent(&printed).await;
    project.run("setup run lab/billing-setup.sql", 0).await;
    assert_eq!(
        project.count("sys.event_notifications WHERE service_name = N'//tests/notifications'").await,
        4
    );
}
