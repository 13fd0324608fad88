//! Feed-mode handlers, tested with a real queue on the emulator, real processes, and every way they can fail.

mod answers;
mod backlog;
mod body_text;
mod crashes;
mod deployments;
mod engine;
mod faults;
mod jobs;
mod pausing;
mod put_off;
mod samples;
mod schedule;
mod soak;
mod stage;
mod system_messages;
