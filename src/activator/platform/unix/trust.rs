//! Whether a user other than root can change a file, judged by the mode and owner of the file and its folder.

use crate::printable::shell_word;
use std::fmt;
use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Permission bits.
const WRITABLE_BY_GROUP: u32 = 0o020;
const WRITABLE_BY_OTHERS: u32 = 0o002;
const READABLE_BY_OTHERS: u32 = 0o004;
const STICKY: u32 = 0o1000;

/// Returns why a daemon that runs as root must not trust this file. Always `None` if the daemon is not root.
pub(crate) fn unsafe_reason(path: &Path, file: &Metadata) -> io::Result<Option<String>> {
    if !rustix::process::geteuid().is_root() {
        return Ok(None);
    }
    let real = path.canonicalize()?;
    let folder = real.parent().unwrap_or(Path::new("/"));
    let folder_metadata = std::fs::metadata(folder)?;
    // Mounted Kubernetes ConfigMaps have permissive modes, but they are read-only.
    let is_read_only = |at: &Path| {
        let filesystem = rustix::fs::statvfs(at);
        filesystem.is_ok_and(|it| it.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
    };
    let file = AccessRules { mode: file.mode(), owner: file.uid(), group: file.gid() };
    if let Some(who) = file.writers().filter(|_| !is_read_only(&real)) {
        return Ok(Some(refusal("the file", &who, file.mode, &real)));
    }
    let folder_place = AccessRules {
        mode: folder_metadata.mode(),
        owner: folder_metadata.uid(),
        group: folder_metadata.gid(),
    };
    let who = folder_place.replacers(&file).filter(|_| !is_read_only(folder));
    Ok(who.map(|who| refusal("its folder", &who, folder_place.mode, folder)))
}

fn refusal(what: &str, who: &Writer, mode: u32, path: &Path) -> String {
    let cure = match who {
        Writer::Owner(_) => "chown root",
        Writer::Group | Writer::Everybody => "chmod go-w",
    };
    format!(
        "{what} can be written by {who} ({}), and this process is root; run: {cure} {}",
        shown(mode),
        shell_word(path.display())
    )
}

fn shown(mode: u32) -> String {
    format!("mode {:04o}", mode & 0o7777)
}

/// A user or group other than root that may write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writer {
    Everybody,
    Group,
    /// The owner, with its user id.
    Owner(u32),
}

impl fmt::Display for Writer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everybody => f.write_str("everybody"),
            Self::Group => f.write_str("its group"),
            Self::Owner(user) => write!(f, "its owner, user {user}"),
        }
    }
}

/// The permissions of a file or folder.
#[derive(Debug, Clone, Copy)]
struct AccessRules {
    mode: u32,
    owner: u32,
    group: u32,
}

impl AccessRules {
    /// A user or group other than root that can write. A non-root owner always counts, because it can change the mode.
    fn writers(&self) -> Option<Writer> {
        self.others().or_else(|| self.owner())
    }

    /// A user or group other than root that can replace `file` in this folder. In a sticky folder (such as `/tmp`),
    /// only the owners of the file and of the folder can.
    fn replacers(&self, file: &AccessRules) -> Option<Writer> {
        let is_protected = self.mode & STICKY != 0 && (file.owner == 0 || file.owner == self.owner);
        self.others().filter(|_| !is_protected).or_else(|| self.owner())
    }

    fn others(&self) -> Option<Writer> {
        if self.mode & WRITABLE_BY_OTHERS != 0 {
            Some(Writer::Everybody)
        } else if self.mode & WRITABLE_BY_GROUP != 0 && self.group != 0 {
            Some(Writer::Group)
        } else {
            None
        }
    }

    fn owner(&self) -> Option<Writer> {
        (self.owner != 0).then_some(Writer::Owner(self.owner))
    }
}

/// If every user can read the file, returns a text that says so and gives the mode.
pub(crate) fn doubtful_readers(path: &Path) -> Option<String> {
    let mode = std::fs::metadata(path).ok()?.mode();
    (mode & READABLE_BY_OTHERS != 0).then(|| format!("everybody ({})", shown(mode)))
}

#[cfg(test)]
mod tests {
    use super::{AccessRules, Writer};

    fn place(mode: u32, owner: u32, group: u32) -> AccessRules {
        AccessRules { mode, owner, group }
    }

    #[test]
    fn whoever_may_write_besides_root_is_named() {
        assert_eq!(place(0o100_644, 0, 0).writers(), None);
        assert_eq!(place(0o100_664, 0, 0).writers(), None, "the group of root");
        assert_eq!(place(0o100_664, 0, 5).writers(), Some(Writer::Group));
        assert_eq!(place(0o100_646, 0, 0).writers(), Some(Writer::Everybody));
        assert_eq!(
            place(0o100_400, 7, 0).writers(),
            Some(Writer::Owner(7)),
            "who owns it may change its mode"
        );
    }

    #[test]
    fn a_sticky_folder_protects_the_files_of_root() {
        let (of_root, of_other) = (place(0o644, 0, 0), place(0o644, 7, 7));
        assert_eq!(place(0o41777, 0, 0).replacers(&of_root), None);
        assert_eq!(place(0o41777, 0, 0).replacers(&of_other), Some(Writer::Everybody));
        assert_eq!(place(0o40777, 0, 0).replacers(&of_root), Some(Writer::Everybody));
        assert_eq!(place(0o41777, 7, 7).replacers(&of_root), Some(Writer::Owner(7)));
        assert_eq!(place(0o40755, 0, 0).replacers(&of_other), None);
    }
}
