//! The plan of a launch: the handler's program, environment, set-up and input.
//!
//! The environment is the daemon's own without the variables that connection strings are taken from, plus the
//! application's variables, plus variables that tell the handler what it was launched for. Pure; starts nothing.

use super::legacy_line;
use crate::activator::config::{self, Config, ConnectionString, NotificationService};
use crate::activator::connections::Link;
use crate::activator::feed::Assignment;
use crate::activator::platform::trampoline::{SOFT_FILE_LIMIT, Surroundings};
use crate::activator::platform::{self, Environment, Program};
use crate::activator::process::accounts::Identity;
use crate::activator::supervisor::LaunchOrder;
use crate::client::BrokerOptions;
use crate::client::report::format::VARIABLE as REPORT;
use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The only variable that holds a secret.
const CONNECTION: &str = config::Environment::CONNECTION;
/// The variables for communicating with a service manager. A handler that inherited them could send notifications in
/// the daemon's name.
const SERVICE_MANAGER: [&str; 6] =
    ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES"];

/// The server details that are passed to a handler.
#[derive(Debug)]
pub(super) struct Endpoint {
    /// The address as the daemon itself uses it: `host,port`, a named instance or a pipe.
    address: String,
    options: BrokerOptions,
    /// The connection string exactly as configured. It names the notification service's database, which may differ from
    /// the queue's. The queue's database is in `SSBROKER_DATABASE`.
    connection: ConnectionString,
}

/// One endpoint for each notification service, in the order of the configuration.
pub(super) fn endpoints(config: &Config, links: &[Link]) -> Vec<Arc<Endpoint>> {
    let services = config.notifications.iter().zip(links);
    let endpoint = |(service, link): (&NotificationService, &Link)| Endpoint {
        address: link.address(),
        options: link.options().clone(),
        connection: service.connection.clone(),
    };
    services.map(endpoint).map(Arc::new).collect()
}

/// Returns the daemon's variables that handlers inherit: all except reserved ones and those named in `secrets`.
pub(super) fn inherited(
    own: impl Iterator<Item = (OsString, OsString)>,
    secrets: &BTreeSet<String>,
) -> Environment {
    let secrets: Vec<_> = secrets.iter().map(|name| platform::variable(name)).collect();
    own.filter(|(name, _)| !secrets.contains(name) && !is_reserved(name)).collect()
}

/// The inputs for one launch.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) order: LaunchOrder,
    pub(super) endpoint: Arc<Endpoint>,
    /// The part of the daemon's environment that every handler inherits.
    pub(super) inherited: Environment,
    /// The daemon's original limit on open files, if it has raised its own.
    pub(super) soft_file_limit: Option<u64>,
}

impl Plan {
    /// The handler's own program, for a process that needs no set-up. A bare name is looked up on the handler's `PATH`
    /// with `is_there`. Returns `None` if it is not found.
    pub(super) fn handler(
        &self,
        environment: Environment,
        is_there: impl Fn(&Path) -> bool,
    ) -> Option<Program> {
        let command = &self.order.app.command;
        let name = [OsString::from(command)];
        Some(Program {
            path: if command.is_absolute() {
                command.clone()
            } else {
                look_up(command, &environment, is_there)?
            },
            arguments: name
                .into_iter()
                .chain(self.order.arguments().into_iter().map(OsString::from))
                .collect(),
            environment,
            leads_session: true,
            legacy_line: None,
        })
    }

    /// Gives a legacy handler its command line, where the system passes one. The quoting depends on the file that was
    /// found for the program.
    pub(super) fn with_legacy_line(&self, mut handler: Program) -> Result<Program, String> {
        if let Some(written) = self.order.app.legacy_line.as_ref().filter(|_| platform::PASSES_COMMAND_LINE) {
            handler.legacy_line =
                Some(legacy_line::fill(&handler.path, written, self.order.target.values())?);
        }
        Ok(handler)
    }

    /// The trampoline of `own_program`, which does the set-up and then becomes the handler.
    pub(super) fn trampoline(
        &self,
        own_program: &Path,
        surroundings: &Surroundings,
        environment: Environment,
    ) -> Program {
        let called = surroundings.call(&self.order.app.command, self.order.arguments());
        Program {
            path: own_program.to_owned(),
            arguments: [OsString::from(own_program)].into_iter().chain(called).collect(),
            environment: environment
                .with(self.soft_file_limit.map(|limit| owned((SOFT_FILE_LIMIT, limit.to_string())))),
            // The trampoline creates the session itself.
            leads_session: false,
            legacy_line: None,
        }
    }

    /// The handler's environment. `report` is the file to which a worker reports.
    pub(super) fn environment(&self, identity: Option<&Identity>, report: Option<&Path>) -> Environment {
        let app = &self.order.app;
        // The inherited `HOME`, `USER` and `LOGNAME` would describe the daemon's user, not the handler's.
        let user = identity.and_then(|identity| identity.entry.as_ref()).into_iter();
        let user =
            user.flat_map(|(name, home)| [("HOME", home), ("USER", name), ("LOGNAME", name)].map(owned));
        let configured = app.environment.iter().map(|(name, value)| (platform::variable(name), value.into()));
        let configured = configured.filter(|(name, _)| !is_reserved(name));
        let connection =
            if app.pass_connection { Some(self.endpoint.connection.clone()) } else { app.own_connection() };
        let connection = connection.map(|connection| owned((CONNECTION, connection.expose())));
        // The connection string is of no use without the credentials that it takes from the environment.
        let credentials = app.pass_connection.then(|| self.endpoint.options.secret_variables());
        let defaults = user.chain(credentials.into_iter().flatten().map(owned));
        let report = report.map(|path| owned((REPORT, path)));
        let own = self.variables().map(owned).into_iter().chain(connection).chain(report);
        self.inherited.with(defaults.chain(configured).chain(own))
    }

    /// What has to be set up for the process, including its working directory.
    pub(super) fn surroundings(&self, identity: Option<&Identity>, standard_error: PathBuf) -> Surroundings {
        let app = &self.order.app;
        Surroundings {
            standard_error,
            work_dir: app.work_dir.clone(),
            uid: identity.map(|identity| identity.uid),
            gid: identity.map(|identity| identity.gid),
            groups: identity.map(|identity| identity.groups.clone()).unwrap_or_default(),
            umask: app.umask,
            memory: app.limits.memory,
            cpu: app.limits.cpu.map(|cpu| cpu.as_secs()),
            files: app.limits.files.map(u64::from),
        }
    }

    /// The feed assignment for a feed-mode handler, or `None` for any other handler.
    pub(super) fn assignment(&self, owner: Option<(u32, u32)>) -> Option<Assignment> {
        let app = &self.order.app;
        let target = &self.order.target;
        let settings = app.kind.feed()?.clone();
        Some(Assignment {
            connection: self.endpoint.connection.clone(),
            app: app.name.clone(),
            launch: self.order.launch,
            options: self.endpoint.options.clone().with_database(&*target.database),
            database: target.database.clone(),
            schema: target.schema.clone(),
            queue: target.queue.clone(),
            settings,
            max: app.max,
            timeout: app.timeout,
            owner,
            progress: Arc::default(),
        })
    }

    /// The variables that say what a handler was launched for.
    fn variables(&self) -> [(&'static str, String); 9] {
        let LaunchOrder { launch, app, target, .. } = &self.order;
        [
            ("SSBROKER_SERVER", self.endpoint.address.clone()),
            ("SSBROKER_SERVER_NAME", target.server.clone()),
            ("SSBROKER_DATABASE", target.database.clone()),
            ("SSBROKER_SCHEMA", target.schema.clone()),
            ("SSBROKER_QUEUE", target.queue.clone()),
            ("SSBROKER_APP", app.name.clone()),
            ("SSBROKER_LAUNCH_ID", launch.to_string()),
            ("SSBROKER_KIND", app.kind.name().to_owned()),
            ("SSBROKER_STOP_GRACE", app.stop_grace.as_millis().to_string()),
        ]
    }
}

/// Finds a program in the first `PATH` folder that has it. Only bare names are looked up, and only in absolute folders.
fn look_up(name: &Path, environment: &Environment, is_there: impl Fn(&Path) -> bool) -> Option<PathBuf> {
    let folders = environment.get("PATH")?;
    let is_bare = name.components().count() == 1;
    let mut places = platform::program_files(folders, name);
    places.find(|place| is_bare && place.is_absolute() && is_there(place))
}

/// Whether only the daemon may use or set this variable. The daemon may have received its own connection string in
/// `SSBROKER_CONNECTION`, which handlers must not inherit.
fn is_reserved(name: &OsStr) -> bool {
    name == CONNECTION || name == REPORT || SERVICE_MANAGER.iter().any(|reserved| name == *reserved)
}

fn owned((name, value): (&str, impl Into<OsString>)) -> (OsString, OsString) {
    (name.into(), value.into())
}

#[cfg(test)]
mod tests {
    use super::{Plan, endpoints, inherited, owned};
    use crate::activator::config::{Config, Resolver, parse};
    use crate::activator::connections;
    use crate::activator::launch::{LaunchId, Target};
    use crate::activator::platform::{self, Environment, HAS_DRIVES};
    use crate::activator::process::accounts::Identity;
    use crate::activator::supervisor::LaunchOrder;
    use std::io;
    use std::path::Path;
    use std::sync::Arc;

    struct Same;

    impl Resolver for Same {
        fn environment(&self, _name: &str) -> Option<String> {
            Some("s3cret".to_owned())
        }

        fn file(&self, _path: &Path) -> io::Result<String> {
            Ok("s3cret".to_owned())
        }
    }

    fn plan(app: &str) -> Plan {
        plan_in(app, &[])
    }

    fn plan_in(app: &str, own: &[(&str, &str)]) -> Plan {
        let text = format!(
            "[[notification]]\nname = \"//n\"\nconnection = \"server=x;user id=u;password=${{env:EA_PW}}\"\n\
             [[app]]\nname = \"a\"\n{app}\non = {{ database = \"D\", schema = \"s\", queue = \"q\" }}\n"
        );
        let config: Config =
            parse(Path::new("a.toml"), Path::new("/"), text.as_bytes(), &Same).unwrap().config;
        let target =
            Target { server: "S".into(), database: "D".into(), schema: "s".into(), queue: "q".into() };
        let app = Arc::clone(&config.applications[0]);
        Plan {
            order: LaunchOrder { launch: LaunchId::from_u128(1), app, listener: 0, target },
            endpoint: endpoints(&config, &connections::all(&config).unwrap()).remove(0),
            inherited: inherited(own.iter().copied().map(owned), &config.secret_variables),
            soft_file_limit: None,
        }
    }

    fn environment(app: &str, own: &[(&str, &str)], identity: Option<&Identity>) -> Vec<String> {
        let all = plan_in(app, own).environment(identity, None);
        all.variables()
            .iter()
            .map(|(name, value)| format!("{}={}", name.display(), value.display()))
            .collect()
    }

    #[test]
    fn the_environment_is_the_daemons_without_secrets_and_with_what_the_handler_is_told() {
        let app = "command = \"/bin/a\"\nenv = { TZ = \"UTC\", LANG = \"C\" }";
        let own = [
            ("EA_PW", "s3cret"),
            ("LANG", "de"),
            ("NOTIFY_SOCKET", "/run/n"),
            ("PATH", "/bin"),
            ("SSBROKER_CONNECTION", "server=y"),
            ("SSBROKER_APP", "outer"),
            (super::REPORT, "/outer"),
        ];
        let expected = [
            "LANG=C",
            "PATH=/bin",
            "SSBROKER_APP=a",
            "SSBROKER_DATABASE=D",
            "SSBROKER_KIND=launch",
            "SSBROKER_LAUNCH_ID=00000000-0000-0000-0000-000000000001",
            "SSBROKER_QUEUE=q",
            "SSBROKER_SCHEMA=s",
            "SSBROKER_SERVER=x,1433",
            "SSBROKER_SERVER_NAME=S",
            "SSBROKER_STOP_GRACE=30000",
            "TZ=UTC",
        ];
        assert_eq!(environment(app, &own, None), expected);
    }

    /// On Windows the names are upper case, however the configuration spells them.
    #[test]
    fn a_secret_is_withheld_by_the_name_that_the_system_has_for_it() {
        let own = [(platform::variable("Ea_Pw"), "s3cret".into())];
        assert!(inherited(own.into_iter(), &["Ea_Pw".to_owned()].into()).variables().is_empty());
    }

    #[test]
    fn a_handler_that_asks_for_it_gets_the_connection_and_one_of_another_user_that_users_home() {
        let app = "command = \"/bin/a\"\npass_connection = true";
        let entry = Some(("ea".to_owned(), "/home/ea".to_owned()));
        let identity = Identity { uid: 7, gid: 7, groups: vec![7], entry };
        let all = environment(app, &[("HOME", "/root")], Some(&identity));
        for expected in ["HOME=/home/ea", "USER=ea", "SSBROKER_CONNECTION=server=x;user id=u;password=s3cret"]
        {
            assert!(all.iter().any(|one| one == expected), "{all:?}");
        }
    }

    #[test]
    fn a_handler_with_its_own_connection_gets_that_but_not_the_variables_that_it_uses() {
        let app = "command = \"/bin/a\"\nenv = { SSBROKER_CONNECTION = \"server=y;user id=w;password=${env:W_PW}\" }";
        let all = environment(app, &[("W_PW", "s3cret"), ("SSBROKER_CONNECTION", "server=z")], None);
        let secrets: Vec<_> =
            all.iter().filter(|one| one.contains("s3cret") || one.contains("server=")).collect();
        assert_eq!(secrets, ["SSBROKER_CONNECTION=server=y;user id=w;password=s3cret"]);
    }

    #[test]
    fn a_program_is_started_by_its_path_and_a_bare_name_is_looked_up_on_the_path_of_the_handler() {
        let path = if HAS_DRIVES { "C:/bin/a.exe" } else { "/bin/a" };
        let by_path = plan(&format!("command = \"{path}\"\nargs = [\"%queue%\"]"));
        let by_path = by_path.handler(Environment::default(), |_| false).unwrap();
        assert_eq!((by_path.path.as_path(), by_path.leads_session), (Path::new(path), true));
        assert_eq!(by_path.arguments, [path, "q"]);
        if HAS_DRIVES {
            return;
        }

        let by_name = plan("command = \"a\"");
        let environment = Environment::from_iter([("PATH", "here:/opt/x:/usr/bin")]);
        let found = by_name.handler(environment.clone(), |place| place.starts_with("/usr")).unwrap();
        assert_eq!((found.path.as_path(), &*found.arguments), (Path::new("/usr/bin/a"), &["a".into()][..]));
        assert!(by_name.handler(environment, |_| false).is_none());
        assert!(by_name.handler(Environment::default(), |_| true).is_none());
    }

    #[test]
    fn only_what_every_start_can_do_is_plain() {
        let is_plain = |keys: &str| {
            plan(&format!("command = \"/bin/a\"\n{keys}")).surroundings(None, "/e".into()).are_plain()
        };
        assert!(is_plain("") && is_plain("env = { A = \"b\" }\ntimeout = \"1m\""));
        for keys in ["work_dir = \"/tmp\"", "umask = \"027\"", "limits = { files = 64 }"] {
            assert!(!is_plain(keys), "{keys}");
        }
    }
}
