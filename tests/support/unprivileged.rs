//! Runs the `ssbroker` program as a user to whom file permissions apply, even when the tests run as root.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::process::Command;

use tempfile::TempDir;

const NOBODY: u32 = 65_534;

/// The program in a folder that every user can enter, which may not be true of the build folder.
pub(crate) struct Unprivileged {
    folder: TempDir,
}

impl Unprivileged {
    pub(crate) fn new() -> Self {
        super::set_deadline();
        let folder = TempDir::new().unwrap();
        fs::set_permissions(folder.path(), fs::Permissions::from_mode(0o755)).unwrap();
        // Another process makes the copy. If this one had it open for writing, the children of other tests would
        // inherit it, and running it would fail with "text file busy".
        let mut install = Command::new("install");
        install.args(["-m", "755", super::PROGRAM]).arg(folder.path());
        assert!(install.status().unwrap().success());
        Self { folder }
    }

    /// Returns a command that runs as `nobody` if the tests run as root, and as the current user otherwise.
    pub(crate) fn command(&self) -> Command {
        self.as_user(Command::new(self.folder.path().join("ssbroker")))
    }

    /// Returns `sh` for the same user, with the program on its `PATH`.
    pub(crate) fn shell(&self) -> Command {
        let mut shell = Command::new("sh");
        shell.env("PATH", format!("{}:{}", self.folder.path().display(), std::env::var("PATH").unwrap()));
        self.as_user(shell)
    }

    fn as_user(&self, mut command: Command) -> Command {
        command.current_dir(self.folder.path());
        if self.folder.path().metadata().unwrap().uid() == 0 {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }
}
