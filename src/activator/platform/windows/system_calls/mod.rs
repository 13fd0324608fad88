//! Safe functions around the Windows calls that no crate wraps.
//!
//! All unsafe code of the activator on Windows is here. It relies on these rules:
//!
//! - Every handle is owned by one value, which closes it when it is dropped. A borrowed handle outlives the call.
//! - Strings are passed as null-terminated UTF-16, and live until the call returns.
//! - Memory that the system allocates (`LocalFree`) also has one owner, or is freed immediately.
#![expect(unsafe_code, reason = "no crate offers these calls")]

mod events;
mod logon;
mod owner;
mod processes;
mod rights;

pub(super) use events::EventSource;
pub(super) use logon::allow_service_logon;
pub(super) use owner::has_trusted_owner;
pub(super) use processes::{
    Job, JobLimits, NewProcess, ended, exit_code, has_ended, image_path, open_process, send_ctrl_break,
    start, start_time, terminate, wait, without_console,
};
pub(super) use rights::{
    Access, Rights, copy_service_access, create_folder, create_pipe, grant, is_administrator,
    others_who_read, others_who_write,
};

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::mem::{size_of, zeroed};
use std::os::windows::ffi::{OsStrExt, OsStringExt};
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::path::{Path, PathBuf};
use std::time::Duration;
use windows_sys::Win32::Foundation::{ERROR_LOCK_VIOLATION, HANDLE, INVALID_HANDLE_VALUE};
use windows_sys::Win32::Storage::FileSystem::{
    LOCKFILE_EXCLUSIVE_LOCK, LOCKFILE_FAIL_IMMEDIATELY, LockFileEx, UnlockFile,
};
use windows_sys::Win32::System::IO::OVERLAPPED;
use windows_sys::Win32::System::SystemInformation::{
    ComputerNamePhysicalDnsHostname, GetComputerNameExW, GetSystemDirectoryW, GetTickCount64,
};

fn wide(text: impl AsRef<OsStr>) -> Vec<u16> {
    text.as_ref().encode_wide().chain([0]).collect()
}

/// Converts the result of a call that returns zero on failure.
fn check(answer: i32) -> io::Result<()> {
    if answer == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Takes ownership of a handle that a call has returned. A null or invalid handle means that the call failed.
fn own(handle: HANDLE) -> io::Result<OwnedHandle> {
    if handle.is_null() || handle == INVALID_HANDLE_VALUE {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the call has just created the handle for us, and it has no other owner.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

fn u32_size<T>() -> u32 {
    u32::try_from(size_of::<T>()).expect("structures of the system are small")
}

/// Locks a file until it is closed. Returns false if it is already locked elsewhere.
pub(super) fn lock(file: &File) -> io::Result<bool> {
    // SAFETY: the handle is open and not in overlapped mode, so the operation completes before the call returns.
    let answer = unsafe {
        let flags = LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY;
        let mut from_the_start: OVERLAPPED = zeroed();
        LockFileEx(file.as_raw_handle(), flags, 0, 1, 0, &raw mut from_the_start)
    };
    match check(answer) {
        Err(error) if error.raw_os_error() == Some(ERROR_LOCK_VIOLATION.cast_signed()) => Ok(false),
        outcome => outcome.map(|()| true),
    }
}

/// Releases the lock that [`lock`] has taken.
pub(super) fn unlock(file: &File) -> io::Result<()> {
    // SAFETY: the handle is open.
    check(unsafe { UnlockFile(file.as_raw_handle(), 0, 0, 1, 0) })
}

/// The Windows system directory.
pub(super) fn system_folder() -> io::Result<PathBuf> {
    let mut text = [0; 300];
    // SAFETY: Windows writes no more than the given buffer length.
    let length = unsafe { GetSystemDirectoryW(text.as_mut_ptr(), 300) };
    match length {
        1..300 => Ok(OsString::from_wide(&text[..length as usize]).into()),
        _ => Err(io::Error::last_os_error()),
    }
}

pub(super) fn host_name() -> String {
    let (mut text, mut length) = ([0; 256], 256);
    // SAFETY: Windows writes no more than the given buffer length.
    let answer =
        unsafe { GetComputerNameExW(ComputerNamePhysicalDnsHostname, text.as_mut_ptr(), &raw mut length) };
    if answer == 0 { String::new() } else { String::from_utf16_lossy(&text[..length as usize]) }
}

/// Formats a path for display, without the extended-length prefix `\\?\`.
pub(super) fn plain(path: &Path) -> String {
    let text = path.to_string_lossy();
    match text.strip_prefix(r"\\?\UNC\") {
        Some(share) => format!(r"\\{share}"),
        None => text.strip_prefix(r"\\?\").unwrap_or(&text).to_owned(),
    }
}

/// Time since boot, including time spent suspended.
pub(crate) fn uptime() -> Duration {
    // SAFETY: the call takes no arguments and cannot fail.
    Duration::from_millis(unsafe { GetTickCount64() })
}
