//! The `ssbroker` program. It reads the arguments and the environment, runs the command line, and returns an exit code.
//! No other module does any of these.

use std::process::ExitCode;

use ssbroker::cli::{self, Environment};

fn main() -> ExitCode {
    #[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
    look_up_hosts_without_modules();
    let environment = Environment::new(std::env::vars_os());
    let command_line: Vec<_> = std::env::args_os().collect();
    cli::run_command_line(&command_line, environment).into()
}

/// A statically linked program crashes when the C library loads the modules that `/etc/nsswitch.conf` lists for host
/// names. So this restricts lookups to the built-in sources: `/etc/hosts` and DNS.
#[cfg(all(target_env = "gnu", target_feature = "crt-static"))]
#[expect(unsafe_code, reason = "no crate has this function of the C library")]
fn look_up_hosts_without_modules() {
    use std::ffi::{c_char, c_int};
    unsafe extern "C" {
        fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
    }
    // SAFETY: both arguments are NUL-terminated strings, and no other thread is running.
    unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
}
