//! `ssbroker init` in a folder that already has a project: a login, a second queue, and replaced files.

use std::collections::BTreeMap;
use std::fs;

use super::init::Project;

const URL: &str = "http://127.0.0.1:8080/jobs";

impl Project {
    fn files(&self) -> BTreeMap<String, String> {
        let entries = fs::read_dir(&self.folder).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.map(|name| (name.clone(), self.read(&name))).collect()
    }

    /// The names of the files that are new or changed.
    fn changed_since(&self, before: &BTreeMap<String, String>) -> Vec<String> {
        let changed = self.files().into_iter().filter(|(name, text)| before.get(name) != Some(text));
        changed.map(|(name, _)| name).collect()
    }

    fn edit_configuration(&self, old: &str, new: &str) {
        let text = self.read("activator.toml");
        assert!(text.contains(old), "{text}");
        self.write("activator.toml", &text.replace(old, new));
    }

    /// `[app.http]` of the last application.
    fn last_endpoint(&self) -> toml::Value {
        let configuration: toml::Table = self.read("activator.toml").parse().unwrap();
        configuration["app"].as_array().unwrap().last().unwrap()["http"].clone()
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_login_is_added_to_each_application_by_rewriting_only_its_script() {
    let project = Project::new().await;
    let (mail, old) = ("init mail --jobs --language python", "init old --kind launch");
    project.init("--jobs").await;
    project.run(&format!("{old} --add -- sh"), 0).await;
    project.run("setup run old-setup.sql", 0).await;
    project.edit_configuration("max = 16", "max = 3");
    project.edit_configuration("[state]", "[pair]\nlease = '//mail/notifications'\n[state]");
    project.edit_configuration("[state]", "[history]\ntable = '//mail/notifications'\n[state]");
    for options in ["", "--add"] {
        assert!(project.run(&format!("{mail} --login ea {options}"), 2).await.contains("--add --force"));
    }

    let before = project.files();
    let printed = project.run(&format!("{old} --login ea --add --force -- sh"), 0).await;
    assert!(printed.contains("is unchanged") && printed.contains("other application: mail."), "{printed}");
    assert_eq!(project.changed_since(&before), ["old-setup.sql", "old-setup.sql.bak"]);
    project.run("setup run old-setup.sql", 0).await;
    project.edit_configuration("jobs = true", "jobs = true\nenabled = false");
    project.run_as("ea", "activator check --live", 0).await;

    project.edit_configuration("enabled = false", "");
    let before = project.files();
    project.run(&format!("{mail} --login ea --add --force"), 0).await;
    assert_eq!(project.changed_since(&before), ["setup.sql", "setup.sql.bak"]);
    project.run("setup run setup.sql", 0).await;
    project.run_as("ea", "activator check --live", 0).await;
}

#[tokio::test]
async fn the_script_of_a_configuration_that_was_written_by_hand_adds_only_the_grants() {
    let project = Project::new().await;
    project.server.batch("CREATE QUEUE Orders").await;
    project.write("printed.sql", &project.run("setup print activation --to-queue Orders", 0).await);
    project.run("setup run printed.sql", 0).await;
    project.write(
        "activator.toml",
        "[[notification]]\nname = '//ssbroker/Notifications'\nconnection = '${env:SSBROKER_CONNECTION}'\n\
         [[app]]\nname = 'orders'\non = { schema = 'dbo', queue = 'Orders' }\nkind = 'resident'\ncommand = '/bin/sh'\n",
    );

    project.run("init orders --queue Orders --kind launch --login ea --add --force -- sh", 0).await;
    project.run("setup run orders-setup.sql", 0).await;

    project.run_as("ea", "activator check --live", 0).await;
    assert_eq!(project.count("sys.event_notifications").await, 2);
    assert_eq!(project.count("sys.database_permissions WHERE type = 'AL'").await, 0);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn options_that_contradict_the_configuration_write_nothing() {
    let project = Project::new().await;
    project.run("init mail --jobs --language python", 0).await;
    project.run(&format!("init hook --add --reply --url {URL}?token=hidden"), 0).await;
    project.run("init own --add -- ./reader fast", 0).await;
    project.run("init copy --add --watch A --watch B -- true", 0).await;
    let before = project.files();

    for (name, options, expected) in [
        ("mail", "--language python", "add --jobs"),
        ("mail", "--jobs --language node", "--language"),
        ("mail", "--jobs --language python --reply", "leave out --reply"),
        ("mail", "--jobs --language python --kind http", "kind = \"feed\""),
        ("mail", "--jobs --language python --queue Other", "dbo.mail_queue"),
        ("mail", "--jobs --language python --database Sales", "leave out --database"),
        ("hook", &format!("--reply --url {URL}"), "another URL"),
        ("hook", &format!("--url {URL}?token=hidden"), "add --reply"),
        ("own", "-- ./reader slow", "another command"),
        ("own", "--jobs -- ./reader fast", "leave out --jobs"),
        ("copy", "--watch A --watch C -- true", "copy-C is missing"),
    ] {
        let printed = project.run(&format!("init {name} --add --force --login ea {options}"), 2).await;
        assert!(printed.contains(expected) && !printed.contains("hidden"), "{options}: {printed}");
    }

    assert_eq!(project.changed_since(&before), [""; 0]);
}

#[tokio::test]
async fn a_second_queue_gets_the_secret_and_the_statuses_of_its_endpoint() {
    let project = Project::new().await;
    project.run(&format!("init mail --jobs --language python --url {URL}"), 0).await;
    let secrets = "secret = ['${env:NEW}', '${file:webhook.secret}']\nheaders = { x-team = 'mail' }";
    project.edit_configuration("secret = \"${file:webhook.secret}\"", secrets);
    let (first, before) = (project.last_endpoint(), project.files());

    let printed = project.run(&format!("init reports --add --language node --url {URL}"), 0).await;
    let second = project.last_endpoint();
    assert_eq!([&second["secret"], &second["success"]], [&first["secret"], &first["success"]]);
    assert_eq!(project.changed_since(&before), ["activator.toml", "reports-setup.sql"]);
    assert!(printed.contains("mail also sets headers"), "{printed}");

    let printed = project.run(&format!("init calls --add --reply --url {URL}"), 0).await;
    let replying = project.last_endpoint();
    assert_eq!((&replying["secret"], replying.get("success")), (&first["secret"], None));
    assert!(printed.contains("no reply is sent"), "{printed}");

    project.run(&format!("init other --add --url {URL}/other"), 0).await;
    let other = project.last_endpoint();
    assert_eq!(
        (other["secret"].as_str(), other.get("success")),
        (Some("${file:other-webhook.secret}"), None)
    );
}

#[cfg(unix)]
#[tokio::test]
async fn a_replaced_file_is_kept_and_both_have_its_mode() {
    use std::os::unix::fs::PermissionsExt;

    let project = Project::new().await;
    let path = |name: &str| project.folder.path().join(name);
    let files = [("activator.toml", 0o640), ("setup.sql", 0o604), ("ssbroker_runtime.py", 0o750)];
    project.run("init mail --language python", 0).await;
    for (name, mode) in files {
        project.write(name, "edited");
        fs::set_permissions(path(name), fs::Permissions::from_mode(mode)).unwrap();
    }

    project.run("init --update-runtime", 0).await;
    for _ in 0..2 {
        project.run("init mail --language python --force", 0).await;
    }

    for (name, mode) in files {
        let backup = format!("{name}.bak");
        assert!(project.read(name) != "edited" && project.read(&backup) == "edited", "{name}");
        let modes =
            [name, &backup].map(|name| fs::metadata(path(name)).unwrap().permissions().mode() & 0o777);
        assert_eq!(modes, [mode; 2], "{name}");
    }
}

#[tokio::test]
async fn an_earlier_backup_is_kept_under_a_number() {
    let project = Project::new().await;
    project.run("init mail --language python", 0).await;

    for edit in ["first", "second", "third"] {
        project.write("activator.toml", edit);
        project.run("init mail --language python --force", 0).await;
    }

    let backups = ["activator.toml.bak.1", "activator.toml.bak.2", "activator.toml.bak"];
    assert_eq!(backups.map(|name| project.read(name)), ["first", "second", "third"]);
}

#[tokio::test]
async fn a_new_queue_gets_its_history_although_a_consumer_was_first_and_a_repeated_script_keeps_none() {
    let project = Project::new().await;
    project.init("--jobs --minimal").await;
    project.run("init reports --jobs --add -- true", 0).await;
    let row = "INSERT ssbroker.job_queues (queue_name, consumer_seen) VALUES (N'[dbo].[reports_queue]', SYSUTCDATETIME())";
    project.server.batch(row).await;

    project.run("setup run reports-setup.sql", 0).await;
    assert_eq!(project.count("ssbroker.job_queues WHERE keep_seconds = 86400").await, 2);

    project.run("jobs set reports --keep none", 0).await;
    project.run("setup run reports-setup.sql", 0).await;
    assert_eq!(project.count("ssbroker.job_queues WHERE keep_seconds = 86400").await, 1);
}

#[tokio::test]
async fn no_error_of_init_names_an_option_that_it_lacks() {
    let project = Project::new().await;
    project.run("init mail --language python", 0).await;
    for (file, size, line) in
        [("ssbroker_runtime.py", 65, "init --update-runtime"), ("activator.toml", 17, "init b --add -- true")]
    {
        fs::File::create(project.folder.path().join(file)).unwrap().set_len(size << 20).unwrap();
        let printed = project.run(line, 2).await;
        assert!(printed.contains("is larger than") && !printed.contains("--max-input"), "{printed}");
    }

    let printed = project.run("init mail 'Server=x;Password=y' --language python", 2).await;
    assert!(printed.contains("SSBROKER_CONNECTION") && !printed.contains("--connection"), "{printed}");
}
