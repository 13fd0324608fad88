//! Communication with the Windows service manager, if it has started this process.
//!
//! One thread owns the service status. It receives the activator's state, and keeps reporting progress for as long as
//! the activator is starting or stopping.

use super::service::reason;
use super::{event_log, signals};
use crate::activator::platform::ServiceState;
use std::ffi::OsString;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;
use windows_service::service::{
    self, ServiceControl, ServiceControlAccept, ServiceExitCode, ServiceStatus, ServiceType,
};
use windows_service::service_control_handler::{ServiceControlHandlerResult, register};
use windows_service::service_dispatcher;

/// How often progress is reported, and how long the system waits for a report.
const PACE: Duration = Duration::from_secs(2);
const REPORT_TIMEOUT: Duration = Duration::from_secs(20);
/// The service's exit code after a panic.
const PANICKED: u8 = 101;

/// The service's main function, which returns its exit code.
type Work = Box<dyn FnOnce() -> u8 + Send>;

enum Event {
    Told(ServiceState),
    StopAsked,
    Ended(u8),
}

/// Passes the service's name and main function from `run_service` to the thread that Windows creates for the service.
static BEGINNING: Mutex<Option<(String, Work)>> = Mutex::new(None);
static EVENTS: OnceLock<Sender<Event>> = OnceLock::new();

/// Always `None`: Windows has no service watchdog.
pub(crate) fn watchdog() -> Option<Duration> {
    None
}

/// Reports the daemon's state to the service manager, if that has started it.
pub(crate) fn tell(state: ServiceState) -> io::Result<()> {
    if let Some(events) = EVENTS.get() {
        // The receiver is gone once the final state has been reported.
        let _ = events.send(Event::Told(state));
    }
    Ok(())
}

/// Runs `work` as the named service, until it finishes. Fails unless the service manager started this process.
pub(crate) fn run_service(name: &str, work: impl FnOnce() -> u8 + Send + 'static) -> io::Result<()> {
    event_log::open(name);
    *BEGINNING.lock().unwrap_or_else(PoisonError::into_inner) = Some((name.to_owned(), Box::new(work)));
    service_dispatcher::start(name, service_main).map_err(reason)
}

windows_service::define_windows_service!(service_main, serve);

/// The service's entry point, which Windows calls on a new thread.
fn serve(_arguments: Vec<OsString>) {
    let begun = BEGINNING.lock().unwrap_or_else(PoisonError::into_inner).take();
    let Some((name, work)) = begun else { return };
    let (sender, events) = mpsc::channel();
    let ended = sender.clone();
    let _ = EVENTS.set(sender);
    // Without the handle no status can be reported, and the system ends this process.
    let Ok(status) = register(&name, |control| obey(&control)) else { return };
    thread::spawn(move || {
        let code = catch_unwind(AssertUnwindSafe(work)).unwrap_or(PANICKED);
        let _ = ended.send(Event::Ended(code));
    });
    follow(&events, |told| {
        // There is nowhere useful to report an error.
        let _ = status.set_service_status(told);
    });
}

fn obey(control: &ServiceControl) -> ServiceControlHandlerResult {
    match control {
        ServiceControl::Stop | ServiceControl::Preshutdown => {
            if let Some(events) = EVENTS.get() {
                let _ = events.send(Event::StopAsked);
            }
            signals::ask_to_stop();
            ServiceControlHandlerResult::NoError
        }
        ServiceControl::Interrogate => ServiceControlHandlerResult::NoError,
        _ => ServiceControlHandlerResult::NotImplemented,
    }
}

/// Reports the service's status until it has stopped.
fn follow(events: &Receiver<Event>, tell: impl Fn(ServiceStatus)) {
    let mut state = service::ServiceState::StartPending;
    let mut checkpoint = 0;
    loop {
        let is_running = state == service::ServiceState::Running;
        checkpoint = if is_running { 0 } else { checkpoint + 1 };
        tell(status(state, checkpoint, 0));
        let event = if is_running {
            events.recv().map_err(|_| RecvTimeoutError::Disconnected)
        } else {
            events.recv_timeout(PACE)
        };
        state = match event {
            Ok(Event::Ended(code)) => return tell(status(service::ServiceState::Stopped, 0, code)),
            Ok(Event::StopAsked | Event::Told(ServiceState::Stopping)) => service::ServiceState::StopPending,
            Ok(Event::Told(ServiceState::Ready)) if state == service::ServiceState::StartPending => {
                service::ServiceState::Running
            }
            Ok(Event::Told(_)) | Err(RecvTimeoutError::Timeout) => state,
            Err(RecvTimeoutError::Disconnected) => return,
        };
    }
}

fn status(state: service::ServiceState, checkpoint: u32, code: u8) -> ServiceStatus {
    let is_running = state == service::ServiceState::Running;
    ServiceStatus {
        service_type: ServiceType::OWN_PROCESS,
        current_state: state,
        controls_accepted: if is_running {
            ServiceControlAccept::STOP | ServiceControlAccept::PRESHUTDOWN
        } else {
            ServiceControlAccept::empty()
        },
        exit_code: match code {
            0 => ServiceExitCode::NO_ERROR,
            code => ServiceExitCode::ServiceSpecific(code.into()),
        },
        checkpoint,
        wait_hint: if checkpoint > 0 { REPORT_TIMEOUT } else { Duration::ZERO },
        process_id: None,
    }
}
