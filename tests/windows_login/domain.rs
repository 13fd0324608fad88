//! A Kerberos domain for one test: a real KDC on loopback, with all its files in a separate folder.

use std::cell::RefCell;
use std::fs;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::activator::endpoint::ReservedPort;

pub(super) const REALM: &str = "CORP.EXAMPLE";
/// The password of the account `orders`.
pub(super) const PASSWORD: &str = "Try-it-2024";

/// Where Debian's packages were unpacked, if they are not installed.
fn packages() -> PathBuf {
    std::env::var_os("SSBROKER_TEST_KDC").map_or_else(|| PathBuf::from("/"), PathBuf::from)
}

pub(super) struct Domain {
    folder: TempDir,
    packages: PathBuf,
    port: ReservedPort,
    kdc: RefCell<Option<Child>>,
}

impl Domain {
    /// Starts a domain with the accounts `orders` and `stranger`, and a key for the service `MSSQLSvc/localhost`.
    /// Returns `None`, and reports that, if no KDC is installed.
    pub(super) fn start() -> Option<Self> {
        let packages = packages();
        if !packages.join("usr/sbin/krb5kdc").exists() || !packages.join("usr/bin/kinit").exists() {
            crate::support::skip("no KDC is installed (packages krb5-kdc, krb5-admin-server and krb5-user)");
            return None;
        }
        let domain =
            Self { folder: TempDir::new().unwrap(), packages, port: reserve_port(), kdc: RefCell::default() };
        domain.configure(domain.port.address().port());
        domain.succeeds("kdb5_util", &["create", "-s", "-r", REALM, "-P", "master"]);
        domain.administer(&[
            &format!("addprinc -pw {PASSWORD} orders"),
            "addprinc -randkey stranger",
            &format!("ktadd -k {} stranger", domain.path("stranger.keytab").display()),
        ]);
        domain.add_service("MSSQLSvc/localhost");
        domain.serve();
        Some(domain)
    }

    /// The path of a file in the domain's folder.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Adds a service key to the domain and to the server's keytab.
    pub(super) fn add_service(&self, name: &str) {
        let keytab = self.path("server.keytab");
        self.administer(&[
            &format!("addprinc -randkey {name}"),
            &format!("ktadd -k {} {name}", keytab.display()),
        ]);
    }

    /// A command that is configured for the domain but has no ticket.
    pub(super) fn command(&self, program: impl AsRef<Path>) -> Command {
        crate::support::set_deadline();
        let mut command = Command::new(program.as_ref());
        let programs = ["usr/bin", "usr/sbin"].map(|folder| self.packages.join(folder).display().to_string());
        let path = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{path}", programs.join(":")));
        if self.packages != Path::new("/") {
            command.env("LD_LIBRARY_PATH", self.libraries());
        }
        command
            .env("KRB5_CONFIG", self.path("krb5.conf"))
            .env("KRB5_KDC_PROFILE", self.path("kdc.conf"))
            .env("KRB5CCNAME", self.cache("none"))
            .env("KRB5RCACHENAME", format!("file2:{}", self.path("replays").display()))
            .env_remove("KRB5_CLIENT_KTNAME")
            .env_remove("KRB5_KTNAME");
        command
    }

    /// The name of a ticket cache.
    pub(super) fn cache(&self, name: &str) -> String {
        format!("FILE:{}", self.path(name).display())
    }

    /// Where Kerberos' libraries are.
    pub(super) fn libraries(&self) -> String {
        self.packages.join(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH)).display().to_string()
    }

    /// Stores a ticket for `stranger` in `cache`, valid for `seconds`.
    pub(super) fn ticket(&self, cache: &str, seconds: u32) {
        let keytab = self.path("stranger.keytab");
        let lifetime = format!("{seconds}s");
        let mut command = self.command("kinit");
        command.args(["-l", &lifetime, "-k", "-t"]).arg(keytab).arg("stranger");
        expect_success(&command.env("KRB5CCNAME", self.cache(cache)).output().unwrap());
    }

    /// Gets a ticket for `orders` and stores it in the cache of that name.
    pub(super) fn ticket_by_password(&self) {
        let script = format!("echo '{PASSWORD}' | kinit orders");
        let mut command = self.command("sh");
        let output = command.args(["-c", &script]).env("KRB5CCNAME", self.cache("orders")).output();
        expect_success(&output.unwrap());
    }

    /// Stops the KDC, so that no domain controller answers.
    pub(super) fn stop(&self) {
        if let Some(mut kdc) = self.kdc.take() {
            kdc.kill().unwrap();
            kdc.wait().unwrap();
        }
    }

    fn configure(&self, port: u16) {
        let folder = self.folder.path().display();
        let modules =
            self.packages.join(format!("usr/lib/{}-linux-gnu/krb5/plugins/kdb", std::env::consts::ARCH));
        let client = format!(
            "[libdefaults]\n default_realm = {REALM}\n dns_lookup_kdc = false\n dns_canonicalize_hostname = \
             false\n rdns = false\n qualify_shortname = \"\"\n[realms]\n {REALM} = {{\n  kdc = \
             127.0.0.1:{port}\n }}\n[domain_realm]\n localhost = {REALM}\n"
        );
        let server = format!(
            "[kdcdefaults]\n kdc_listen = 127.0.0.1:{port}\n kdc_tcp_listen = 127.0.0.1:{port}\n[realms]\n \
             {REALM} = {{\n database_module = files\n  key_stash_file = {folder}/stash\n  acl_file = \
             {folder}/kadm5.acl\n }}\n[dbmodules]\n db_module_dir = {}\n files = {{\n  db_library = db2\n  \
             database_name = {folder}/principal\n }}\n[logging]\n kdc = FILE:{folder}/kdc.log\n",
            modules.display()
        );
        fs::write(self.path("krb5.conf"), client).unwrap();
        fs::write(self.path("kdc.conf"), server).unwrap();
    }

    /// Starts the KDC, which writes its process id once it listens.
    fn serve(&self) {
        let ready = self.path("pid");
        let mut command = self.command("krb5kdc");
        command.args(["-n", "-r", REALM, "-P"]).arg(&ready);
        let log = fs::File::create(self.path("start.log")).unwrap();
        self.kdc.replace(Some(command.stdout(Stdio::null()).stderr(log).spawn().unwrap()));
        let begun = Instant::now();
        while !ready.exists() {
            assert!(begun.elapsed() < Duration::from_secs(30), "the KDC does not start: {}", self.log());
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn log(&self) -> String {
        ["start.log", "kdc.log"].map(|name| fs::read_to_string(self.path(name)).unwrap_or_default()).concat()
    }

    fn administer(&self, commands: &[&str]) {
        for command in commands {
            self.succeeds("kadmin.local", &["-r", REALM, "-q", command]);
        }
    }

    fn succeeds(&self, program: &str, arguments: &[&str]) {
        expect_success(&self.command(program).args(arguments).output().unwrap());
    }
}

impl Drop for Domain {
    fn drop(&mut self) {
        self.stop();
    }
}

pub(super) fn expect_success(output: &Output) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{}\n{}", text(&output.stdout), text(&output.stderr));
}

/// A port that is free for both protocols.
fn reserve_port() -> ReservedPort {
    loop {
        let port = ReservedPort::new();
        if UdpSocket::bind(port.address()).is_ok() {
            return port;
        }
    }
}
