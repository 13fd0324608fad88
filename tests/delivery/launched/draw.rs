//! Draws the plan of a seed.
//!
//! The seeds tell the stories in turn. In their first round, every choice is the first of its list, which is the usual or the
//! hardest one. So the default seeds meet the conditions of every check. The stories of deliberate changes have seeds of
//! their own.

use std::time::Duration;

use fastrand::Rng;

use super::plan::{
    Change, JobSetting, OLD, Outage, Pause, Plan, Policy, Program, Rejection, SECOND, Settings, Symptom,
    Trouble, Work,
};

/// Changes a plan in which all is well.
type Story = fn(&mut Plan, &mut Dice);
/// Gives a number of messages a trouble.
type Placement = fn(&mut Plan, &mut Dice, Trouble, usize);

const STORIES: [Story; 34] = [
    healthy,
    troubled_backlog,
    fresh_backlog,
    backlog_of_jobs,
    crashes_in_a_row,
    scattered_crashes,
    failing_messages,
    announced_outage,
    long_outage,
    uncounted_attempts,
    short_outage,
    broken_release,
    crashing_release_beside_an_idle_worker,
    crashes_among_readers,
    crashes_among_jobs,
    crashing_jobs_on_a_quiet_queue,
    hang_until_the_timeout,
    job_that_hangs_until_the_timeout,
    hang_until_it_is_noticed,
    jobs_that_are_held_back,
    program_that_outlives_its_worker,
    broken_release_behind_a_script,
    long_messages_within_the_timeout,
    hang_in_lasting_traffic,
    paused_application,
    paused_resident_program,
    denied_dead_letter,
    dead_letter_that_a_trigger_rejects,
    crashes_under_an_own_policy,
    outage_that_processes_share,
    crashes_within_a_backlog,
    crashes_within_batches,
    hang_within_a_backlog,
    postponements_within_a_backlog,
];

const CHANGES: [Story; 4] = [lower_max, good_command, broken_command, requeue_during_a_pause];

/// How many seeds the first round has.
pub(super) const FIRST_ROUND: u64 = STORIES.len() as u64;
pub(super) const FIRST_ROUND_OF_CHANGES: u64 = CHANGES.len() as u64;

/// A `hang.after` that a run can exceed.
const HANG_AFTER: Duration = Duration::from_secs(30);

struct Dice {
    random: Rng,
    is_first_round: bool,
}

impl Dice {
    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        if self.is_first_round { choices[0] } else { choices[self.random.usize(..choices.len())] }
    }
}

pub(super) fn plan_of(seed: u64) -> Plan {
    draw(&STORIES, seed)
}

pub(super) fn plan_with_change(seed: u64) -> Plan {
    draw(&CHANGES, seed)
}

fn draw(stories: &[Story], seed: u64) -> Plan {
    let mut dice = Dice { random: Rng::with_seed(seed), is_first_round: seed < stories.len() as u64 };
    let mut plan = without_trouble(&mut dice);
    stories[seed as usize % stories.len()](&mut plan, &mut dice);
    plan
}

fn without_trouble(dice: &mut Dice) -> Plan {
    let max = dice.pick(&[4, 4, 1, 2, 8]);
    let min = dice.pick(&[1, 1, max.min(2), max]);
    let is_resident = dice.pick(&[false, false, false, false, false, true]);
    let scales_by_backlog = !is_resident && dice.pick(&[true, false]);

    Plan {
        activators: dice.pick(&[1, 1, 2]),
        settings: Settings { min, max, is_resident, scales_by_backlog, ..Settings::default() },
        program: Program { hides_crashes: dice.pick(&[false, false, true]), ..Program::default() },
        jobs: dice.pick(&[None, None, None, None, None, None, Some(1), Some(4)]),
        job_setting: None,
        readers: dice.pick(&[1, 1, 1, 2, 4]),
        batch: None,
        work: dice.pick(&[Work::Slow, Work::Slow, Work::Deferred, Work::Quick]),
        work_time: SECOND / 2,
        is_restricted: dice.pick(&[false, false, true]),
        reloads: dice.pick(&[false, false, true]),
        change: None,
        requeues: dice.pick(&[false, true]),
        dialogs: dice.pick(&[16, 16, 16, 4, 1]),
        backlog: dice.pick(&[0, 0, 10, 40]),
        age: dice.pick(&[2 * OLD, OLD - 10 * SECOND, SECOND]),
        traffic: dice.random.usize(20..50),
        gap: dice.pick(&[SECOND, SECOND, SECOND / 5, 3 * SECOND]),
        outage: None,
        pause: None,
        rejection: None,
        troubles: Vec::new(),
    }
}

fn scatter(plan: &mut Plan, dice: &mut Dice, trouble: Trouble, count: usize) {
    let messages = plan.messages();
    plan.troubles.extend((0..count).map(|_| (dice.random.usize(..messages), trouble)));
}

/// At least one good message follows them.
fn line_up(plan: &mut Plan, dice: &mut Dice, trouble: Trouble, count: usize) {
    let first = dice.random.usize(..plan.messages() - count);
    plan.troubles.extend((first..first + count).map(|number| (number, trouble)));
}

/// No success follows them.
fn put_last(plan: &mut Plan, _dice: &mut Dice, trouble: Trouble, count: usize) {
    let messages = plan.messages();
    plan.troubles.extend((messages - count..messages).map(|number| (number, trouble)));
}

/// Messages arrive so seldom that the processes exit between them.
fn make_quiet(plan: &mut Plan, dice: &mut Dice) {
    plan.backlog = 0;
    plan.traffic = dice.random.usize(7..10);
    plan.gap = dice.pick(&[120, 60, 20]) * SECOND;
}

/// Three postponements without a success are no outage.
fn healthy(plan: &mut Plan, dice: &mut Dice) {
    if dice.pick(&[false, false, true]) {
        make_quiet(plan, dice);
        plan.work_time = dice.pick(&[4, 1, 20]) * SECOND;
    }

    let count = dice.pick(&[3, 0]);
    put_last(plan, dice, Trouble::Postponed, count);
}

/// A backlog meets a little of everything.
fn troubled_backlog(plan: &mut Plan, dice: &mut Dice) {
    plan.backlog = dice.random.usize(40..100);
    plan.traffic = 0;

    if dice.pick(&[true, true, false]) {
        // Other handlers would finish the backlog before the outage.
        let latest = if plan.work == Work::Slow { 3_000 } else { 100 };
        plan.outage = Some(Outage {
            symptom: Symptom::Error,
            from: Duration::from_millis(dice.random.u64(..latest)),
            length: dice.random.u32(3..40) * SECOND,
            percent: dice.pick(&[100, 100, 50]),
        });
    }

    for trouble in [Trouble::Bad, Trouble::AlwaysCrashes, Trouble::CrashesOnce, Trouble::SlowRollback] {
        let count = dice.pick(&[1, 2, 3, 0, 0, 0]);
        scatter(plan, dice, trouble, count);
    }
}

fn fresh_backlog(plan: &mut Plan, dice: &mut Dice) {
    plan.age = SECOND;
    plan.work = dice.pick(&[Work::Quick, Work::Slow, Work::Deferred]);
    troubled_backlog(plan, dice);
}

fn backlog_of_jobs(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = Some(dice.pick(&[4, 1]));
    troubled_backlog(plan, dice);
}

/// A single process is never idle, so no exit with 0 ends its backoff.
fn prefer_one_process(plan: &mut Plan, dice: &mut Dice) {
    plan.settings.max = dice.pick(&[1, plan.settings.max, plan.settings.max]);
    plan.settings.min = plan.settings.min.min(plan.settings.max);
}

fn crashes_in_a_row(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);

    // On one dialog, no success can come between the crashes.
    plan.dialogs = dice.pick(&[1, 4, 16, 16]);
    let count = dice.pick(&[5, 5, 5, 4, 3]);
    line_up(plan, dice, Trouble::AlwaysCrashes, count);
}

fn scattered_crashes(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    plan.traffic += 40;

    // Jobs that have crashed return together, so they always crash in a row.
    let most = if plan.jobs.is_some() { 5 } else { usize::MAX };
    let numbers = (dice.random.usize(..5)..plan.messages()).step_by(dice.pick(&[6, 7, 9, 12]));
    plan.troubles.extend(numbers.take(most).map(|number| (number, Trouble::AlwaysCrashes)));
}

fn failing_messages(plan: &mut Plan, dice: &mut Dice) {
    let count = dice.pick(&[3, 1, 2, 4, 5]);
    let place = dice.pick::<Placement>(&[put_last, line_up, scatter]);
    place(plan, dice, Trouble::Bad, count);
}

fn announced_outage(plan: &mut Plan, dice: &mut Dice) {
    let delay = dice.pick(&[10, 10, 1, 60, 300]) * SECOND;
    plan.settings.hang_after = dice.pick(&[None, Some(HANG_AFTER)]);
    keep_failing(plan, dice, Symptom::RetryAfter(delay));
}

fn long_outage(plan: &mut Plan, dice: &mut Dice) {
    let symptom = dice.pick(&[Symptom::Error, Symptom::LostTransaction]);
    keep_failing(plan, dice, symptom);
}

fn uncounted_attempts(plan: &mut Plan, dice: &mut Dice) {
    // Jobs have their attempts in their own rows.
    plan.jobs = None;
    keep_failing(plan, dice, Symptom::UncountedAttempts);
}

fn broken_release(plan: &mut Plan, dice: &mut Dice) {
    let symptom = dice.pick(&[Symptom::Crash, Symptom::Crash, Symptom::FailedStart]);
    keep_failing(plan, dice, symptom);
}

/// An outage of over two minutes, while messages keep arriving.
fn keep_failing(plan: &mut Plan, dice: &mut Dice, symptom: Symptom) {
    let from = dice.pick(&[3, 0, 0, 9]) * SECOND;
    let length = dice.random.u32(125..180) * SECOND;
    plan.outage = Some(Outage { symptom, from, length, percent: 100 });
    plan.traffic = dice.random.usize(40..80);
    plan.gap = SECOND;
}

/// The traffic ends within the outage, so one of two activators may never see a success.
fn short_outage(plan: &mut Plan, dice: &mut Dice) {
    let symptom = dice.pick(&[Symptom::LostTransaction, Symptom::Error, Symptom::RetryAfter(5 * SECOND)]);
    let length = dice.random.u32(15..50) * SECOND;
    plan.outage = Some(Outage { symptom, from: Duration::ZERO, length, percent: 100 });
    plan.activators = 2;
    plan.backlog = 0;
    plan.traffic = dice.random.usize(4..12);
    plan.gap = SECOND;
}

/// On few dialogs, the second process finds nothing and exits with 0.
fn crashing_release_beside_an_idle_worker(plan: &mut Plan, dice: &mut Dice) {
    plan.settings.min = dice.pick(&[2, 2, 1]);
    plan.settings.max = plan.settings.max.max(2);
    plan.dialogs = dice.pick(&[1, 1, 4, 16]);
    plan.work = Work::Slow;
    plan.work_time = dice.pick(&[4 * SECOND, SECOND / 2]);
    plan.is_restricted = dice.pick(&[true, false]);
    plan.reloads = dice.pick(&[true, false]);
    plan.requeues = dice.pick(&[true, false]);

    keep_failing(plan, dice, Symptom::Crash);
    plan.traffic = dice.random.usize(15..25);
    if dice.pick(&[false, true]) {
        make_quiet(plan, dice);
    }
}

fn crashes_among_readers(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = None;
    plan.readers = dice.pick(&[4, 2, 8]);
    plan.dialogs = dice.pick(&[16, 16, 4]);
    let count = dice.pick(&[3, 1, 5, 10, 20]);
    crash_beside_long_work(plan, dice, count);
}

fn crashes_among_jobs(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = Some(dice.pick(&[4, 2, 16]));
    let count = dice.pick(&[20, 1, 3, 5, 10]);
    crash_beside_long_work(plan, dice, count);
}

/// The first messages are good and long, so that the crashing ones interrupt them again and again.
fn crash_beside_long_work(plan: &mut Plan, dice: &mut Dice, crashing: usize) {
    prefer_one_process(plan, dice);
    plan.work = Work::Slow;
    if crashing > 5 {
        // With the default, most of them would still wait at the end of the run.
        plan.settings.longest_backoff = dice.pick(&[Some(2 * SECOND), Some(10 * SECOND), None]);
    }

    let long = dice.pick(&[2, 1, 3]);
    let time = dice.pick(&[20, 3, 10]) * SECOND;
    plan.troubles.extend((0..long).map(|number| (number, Trouble::Long(time))));

    let step = dice.pick(&[2, 1, 3]);
    let numbers = (long..).step_by(step).take(crashing);
    plan.troubles.extend(numbers.map(|number| (number, Trouble::AlwaysCrashes)));

    plan.backlog = dice.pick(&[4, 0, long + step * crashing]);
    plan.traffic = long + step * crashing + 5 - plan.backlog;
    plan.gap = dice.pick(&[8, 1, 3]) * SECOND;
}

/// Each new process could begin with a job that crashes, and never have the success that ends its backoff.
fn crashing_jobs_on_a_quiet_queue(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    plan.jobs = Some(dice.pick(&[1, 4]));
    make_quiet(plan, dice);
    plan.backlog = dice.pick(&[5, 5, 3]);
    plan.troubles.extend((0..plan.backlog).map(|number| (number, Trouble::AlwaysCrashes)));
}

/// One of the first messages hangs, so others follow it on its dialog.
fn hang_early(plan: &mut Plan, dice: &mut Dice) {
    // A resident program has no `timeout`.
    plan.settings.is_resident = false;
    plan.dialogs = dice.pick(&[4, 1]);
    plan.troubles.push((dice.random.usize(..10), Trouble::Hangs));
}

fn hang_until_the_timeout(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    plan.jobs = None;
    plan.settings.timeout = Some(dice.pick(&[30, 10, 60]) * SECOND);
    hang_early(plan, dice);

    // Their last attempts cannot run alone beside the handler that hangs.
    let count = dice.pick(&[0, 0, 1, 2]);
    scatter(plan, dice, Trouble::AlwaysCrashes, count);
}

fn job_that_hangs_until_the_timeout(plan: &mut Plan, dice: &mut Dice) {
    hang_until_the_timeout(plan, dice);
    plan.jobs = Some(dice.pick(&[4, 1]));
}

/// `hang.end` stops nothing while another reader waits.
fn hang_until_it_is_noticed(plan: &mut Plan, dice: &mut Dice) {
    plan.activators = 1;
    plan.jobs = None;
    plan.readers = 1;
    plan.settings =
        Settings { min: 1, max: 1, hang_after: Some(HANG_AFTER), ends_hangs: true, ..plan.settings };
    hang_early(plan, dice);
}

/// The workers call no handler for longer than `hang.after`, although jobs wait.
fn jobs_that_are_held_back(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = Some(dice.pick(&[4, 1]));
    plan.settings.hang_after = Some(HANG_AFTER);
    plan.settings.ends_hangs = dice.pick(&[true, false]);

    let setting =
        dice.pick(&[JobSetting::Pause(100 * SECOND), JobSetting::Rate("1/m"), JobSetting::MaxRunning(1)]);
    plan.job_setting = Some(setting);
    if matches!(setting, JobSetting::Rate(_)) {
        plan.backlog = 0;
        plan.traffic = 3;
    }
}

/// More messages arrive than there are slots, and the worker of each process stops before the next one.
fn program_that_outlives_its_worker(plan: &mut Plan, dice: &mut Dice) {
    plan.settings.is_resident = false;
    plan.program.outlives_worker = true;
    make_quiet(plan, dice);
    plan.gap = dice.pick(&[20, 5, 60]) * SECOND;
}

fn broken_release_behind_a_script(plan: &mut Plan, dice: &mut Dice) {
    plan.program.hides_crashes = true;
    keep_failing(plan, dice, Symptom::Crash);
}

/// The processes are busy for several times their `timeout`, and a call that is cancelled has no time to finish.
fn keep_busy_under_a_timeout(plan: &mut Plan, dice: &mut Dice) {
    plan.settings.is_resident = false;
    plan.settings.timeout = Some(10 * SECOND);
    plan.settings.stop_grace = Some(2 * SECOND);
    plan.traffic = dice.random.usize(50..60);
    plan.gap = SECOND;
}

fn long_messages_within_the_timeout(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    keep_busy_under_a_timeout(plan, dice);
    let count = dice.pick(&[4, 1, 8]);
    let place = dice.pick::<Placement>(&[line_up, scatter]);
    place(plan, dice, Trouble::Long(9 * SECOND), count);
}

/// The message goes from one old process to the next.
fn hang_in_lasting_traffic(plan: &mut Plan, dice: &mut Dice) {
    keep_busy_under_a_timeout(plan, dice);
    plan.jobs = None;
    plan.troubles.push((plan.backlog + dice.random.usize(30..40), Trouble::Hangs));
}

/// The first message takes longer than a shutdown would allow.
fn paused_application(plan: &mut Plan, dice: &mut Dice) {
    let from = dice.random.u32(3..8) * SECOND;
    let until = from + dice.pick(&[60 * SECOND, 10 * SECOND, SECOND / 2]);
    plan.pause = Some(Pause { from, until, requeues: false });
    plan.program.outlives_worker = dice.pick(&[false, false, true]);
    plan.troubles.push((0, Trouble::Long(45 * SECOND)));
}

/// The program stays when its worker has stopped, and no message arrives after the pause.
fn paused_resident_program(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    plan.settings.is_resident = true;
    plan.settings.scales_by_backlog = false;
    plan.program.outlives_worker = dice.pick(&[true, false]);
    plan.work = Work::Slow;
    plan.backlog = 40;
    plan.traffic = 0;
    plan.pause = Some(Pause { from: 2 * SECOND, until: dice.pick(&[20, 60]) * SECOND, requeues: false });
}

fn denied_dead_letter(plan: &mut Plan, dice: &mut Dice) {
    plan.is_restricted = true;
    reject_dead_letter(plan, dice, Rejection::Denied);
}

fn dead_letter_that_a_trigger_rejects(plan: &mut Plan, dice: &mut Dice) {
    prefer_one_process(plan, dice);
    reject_dead_letter(plan, dice, Rejection::ByTrigger);
}

/// One of the first messages needs a dead letter, and the others arrive after the queue was quiet.
fn reject_dead_letter(plan: &mut Plan, dice: &mut Dice, rejection: Rejection) {
    plan.rejection = Some(rejection);
    plan.gap = dice.pick(&[5, 1]) * SECOND;
    let trouble = dice.pick(&[Trouble::Refused, Trouble::Refused, Trouble::AlwaysCrashes]);
    plan.troubles.push((dice.random.usize(..4), trouble));
}

/// No message follows the one that always crashes, so its conversation could be ended.
fn crashes_under_an_own_policy(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = None;
    let policy = Policy { attempts: dice.pick(&[1, 2, 3]), discards: dice.pick(&[true, false]) };
    plan.program.policy = Some(policy);
    plan.troubles.push((dice.random.usize(..5), Trouble::CrashesOnce));
    put_last(plan, dice, Trouble::AlwaysCrashes, 1);
}

/// No process calls the handler for enough of the messages to recognise the outage by itself.
fn outage_that_processes_share(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = None;
    plan.settings.max = dice.pick(&[8, 4]);
    plan.settings.min = plan.settings.max;
    let delay = dice.pick(&[60, 30, 300]) * SECOND;
    keep_failing(plan, dice, Symptom::RetryAfter(delay));
}

/// Several processes work so quickly on few dialogs that they leave most attempts uncounted.
fn quick_backlog(plan: &mut Plan, dice: &mut Dice) {
    plan.jobs = None;
    plan.settings.min = plan.settings.max;
    plan.work = dice.pick(&[Work::Deferred, Work::Slow, Work::Quick]);
    plan.work_time = Duration::from_millis(5);
    plan.batch = dice.pick(&[None, None, Some(4), Some(8)]);
    plan.dialogs = dice.pick(&[2, 1, 4]);
    plan.backlog = dice.random.usize(80..120);
    plan.traffic = 0;
}

/// The messages before them have begun a streak.
fn scatter_late(plan: &mut Plan, dice: &mut Dice, trouble: Trouble, count: usize) {
    let messages = plan.messages();
    plan.troubles.extend((0..count).map(|_| (dice.random.usize(messages / 2..messages), trouble)));
}

fn crashes_within_a_backlog(plan: &mut Plan, dice: &mut Dice) {
    quick_backlog(plan, dice);
    for trouble in [Trouble::AlwaysCrashes, Trouble::CrashesOnce] {
        let count = dice.pick(&[2, 1, 3]);
        scatter_late(plan, dice, trouble, count);
    }
}

fn crashes_within_batches(plan: &mut Plan, dice: &mut Dice) {
    crashes_within_a_backlog(plan, dice);
    plan.batch = Some(dice.pick(&[4, 8, 16]));
    plan.dialogs = dice.pick(&[1, 2, 4]);
    plan.work = dice.pick(&[Work::Quick, Work::Deferred, Work::Slow]);
}

fn hang_within_a_backlog(plan: &mut Plan, dice: &mut Dice) {
    quick_backlog(plan, dice);
    plan.settings.is_resident = false;
    plan.settings.timeout = Some(10 * SECOND);
    scatter_late(plan, dice, Trouble::Hangs, 1);
}

fn postponements_within_a_backlog(plan: &mut Plan, dice: &mut Dice) {
    quick_backlog(plan, dice);
    let count = dice.pick(&[2, 1, 3]);
    scatter_late(plan, dice, Trouble::Postponed, count);
}

/// A backlog keeps every process busy for half a minute, so none exits by itself.
fn change_under_a_backlog(plan: &mut Plan, dice: &mut Dice, change: Change) {
    let max = dice.pick(&[4, 3, 2]);
    plan.settings.max = max;
    plan.settings.min = dice.pick(&[max, max, 1]);
    plan.change = Some(change);
    plan.reloads = false;

    plan.jobs = plan.jobs.map(|_| 1);
    plan.readers = 1;
    plan.work = Work::Slow;
    plan.work_time = 2 * SECOND;
    plan.backlog = 16 * max;
    plan.traffic = 0;
}

fn lower_max(plan: &mut Plan, dice: &mut Dice) {
    let max = dice.pick(&[1, 2]);
    change_under_a_backlog(plan, dice, Change::LowerMax(max));
}

fn good_command(plan: &mut Plan, dice: &mut Dice) {
    change_under_a_backlog(plan, dice, Change::GoodCommand);
}

fn broken_command(plan: &mut Plan, dice: &mut Dice) {
    change_under_a_backlog(plan, dice, Change::BrokenCommand);
    plan.program.hides_crashes = dice.pick(&[false, true]);
}

/// A careful rollback: the operator pauses a release that rejects everything, replaces it, requeues and resumes.
fn requeue_during_a_pause(plan: &mut Plan, dice: &mut Dice) {
    let from = dice.random.u32(4..8) * SECOND;
    let until = from + 12 * SECOND;
    plan.pause = Some(Pause { from, until, requeues: true });
    plan.outage =
        Some(Outage { symptom: Symptom::Rejects, from: Duration::ZERO, length: until, percent: 100 });

    plan.settings.min = dice.pick(&[plan.settings.max, plan.settings.min]);
    plan.jobs = None;
    plan.dialogs = dice.pick(&[4, 1, 16]);
    plan.backlog = dice.pick(&[16, 4, 40]);
    plan.gap = SECOND;
}
