//! What the benchmarks `messages`, `network` and `jobs` share: the emulator as a process, and the other clients.

use std::error::Error;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

pub(crate) type Outcome<T = ()> = Result<T, Box<dyn Error>>;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_ssbroker");

/// Runs a program and returns the numbers that it prints.
pub(crate) fn measured(command: &mut Command) -> Outcome<Vec<f64>> {
    let output = command.stderr(Stdio::inherit()).output()?;
    if !output.status.success() {
        return Err(format!("{} has failed", command.get_program().display()).into());
    }
    Ok(String::from_utf8(output.stdout)?.split_whitespace().map(str::parse).collect::<Result<_, _>>()?)
}

/// A process that prints where it listens.
pub(crate) struct Server {
    process: Child,
    pub(crate) address: String,
}

impl Server {
    /// The emulator as users run it. Its address is a connection string.
    pub(crate) fn emulator() -> Outcome<Self> {
        let password = uuid::Uuid::new_v4().to_string();
        let mut command = Command::new(PROGRAM);
        command.args(["emulator", "--listen", "127.0.0.1:0"]).env("SSBROKER_EMULATOR_PASSWORD", &password);
        let mut server = Self::start(&mut command)?;
        let place = server.address.replace(':', ",");
        server.address =
            format!("server=tcp:{place};database=msdb;user id=sa;password={password};encrypt=false");
        Ok(server)
    }

    pub(crate) fn start(command: &mut Command) -> Outcome<Self> {
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let mut line = String::new();
        BufReader::new(process.stdout.as_mut().ok_or("no output")?).read_line(&mut line)?;
        let address = line.split_whitespace().last().ok_or("no address was printed")?.to_owned();
        Ok(Self { process, address })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Another client, and the program that drives it.
pub(crate) struct Peer {
    pub(crate) name: &'static str,
    program: PathBuf,
    arguments: [PathBuf; 2],
}

impl Peer {
    /// Installs the other clients, and returns these Python drivers and tedious. Their programs are `peers.py` and
    /// `tedious.js` in `folder`. Returns none if they cannot be installed, and leaves out a driver that cannot connect.
    pub(crate) fn install(folder: &str, drivers: &[&'static str]) -> Vec<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let (folder, target) = (root.join(folder), root.join("target"));
        let installed =
            Command::new("python3").arg(root.join("benches/messages/peers.py")).arg("install").status();
        if !installed.is_ok_and(|status| status.success()) {
            eprintln!("the other clients cannot be installed");
            return Vec::new();
        }
        let interpreter = target.join("bench-messages-venv/bin/python");
        let python = drivers.iter().filter(|name| can_connect(&interpreter, name)).map(|name| Self {
            name,
            program: interpreter.clone(),
            arguments: [folder.join("peers.py"), name.into()],
        });
        let arguments = [folder.join("tedious.js"), target.join("bench-messages-node/node_modules")];
        python.chain([Self { name: "tedious", program: "node".into(), arguments }]).collect()
    }

    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments);
        command
    }
}

/// Tries a Python driver on an emulator, and says why if it does not work.
fn can_connect(python: &Path, driver: &str) -> bool {
    let probe = || -> Outcome {
        let server = Server::emulator()?;
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/messages/peers.py");
        let output = Command::new(python).arg(script).args(["probe", driver, &server.address]).output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        if output.status.success() { Ok(()) } else { Err(errors.lines().last().unwrap_or_default().into()) }
    };
    let Err(error) = probe() else { return true };
    eprintln!("continuing without {driver}, which cannot connect: {error}");
    if driver == "mssql-python" {
        eprintln!("on Debian and Ubuntu it needs: apt-get install libltdl7 libkrb5-3 libgssapi-krb5-2");
    }
    false
}
