//! `ssbroker.next_run` and the names of time zones, compared with the crates croner and jiff.

use croner::Cron;
use fastrand::Rng;
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};

use crate::pump::size;
use crate::pump::stage::Stage;

const NAMES: &str = include_str!("../../../src/client/values/time_zones.txt");

/// Both hemispheres, changes at midnight, a change of half an hour, and offsets that are not whole hours.
const ZONES: [(&str, &str); 10] = [
    ("UTC", "UTC"),
    ("W. Europe Standard Time", "Europe/Berlin"),
    ("Pacific Standard Time", "America/Los_Angeles"),
    ("Cuba Standard Time", "America/Havana"),
    ("Greenland Standard Time", "America/Nuuk"),
    ("Nepal Standard Time", "Asia/Kathmandu"),
    ("AUS Eastern Standard Time", "Australia/Sydney"),
    ("Lord Howe Standard Time", "Australia/Lord_Howe"),
    ("Chatham Islands Standard Time", "Pacific/Chatham"),
    ("Pacific SA Standard Time", "America/Santiago"),
];
const YEAR: i64 = 365 * 86_400;
/// 2025-01-01.
const START: i64 = 1_735_689_600;

/// A field with values from `low` to `high`, or with their names.
fn field(random: &mut Rng, low: usize, high: usize, names: &str) -> String {
    let names: Vec<&str> = names.split_whitespace().collect();
    let uses_names = random.bool();
    let value = |number: usize| {
        names.get(number - low).filter(|_| uses_names).map_or(number.to_string(), ToString::to_string)
    };
    let parts: Vec<String> = (0..random.usize(1..4))
        .map(|_| {
            let first = random.usize(low..high);
            let (last, step) = (random.usize(first + 1..=high), random.usize(1..=high.min(20)));
            match random.u8(..6) {
                0 => format!("*/{step}"),
                1 => format!("{}-{}", value(first), value(last)),
                2 => format!("{first}-{last}/{step}"),
                _ => value(first),
            }
        })
        .collect();
    parts.join(",")
}

fn expression(random: &mut Rng) -> String {
    let any = || "*".to_owned();
    let minute = field(random, 0, 59, "");
    let hour = match random.u8(..4) {
        0 => any(),
        1 => field(random, 0, 23, ""),
        // Clocks change at night.
        _ => field(random, 0, 4, "") + ["", ",23"][random.usize(..2)],
    };
    let (day, weekday) = match random.u8(..5) {
        0 => (field(random, 1, 29, ""), any()),
        1 => (any(), field(random, 0, 6, "sun mon tue wed thu fri sat")),
        _ => (any(), any()),
    };
    let month = if random.u8(..5) == 0 {
        field(random, 1, 12, "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC")
    } else {
        any()
    };
    format!("{minute} {hour} {day} {month} {weekday}")
}

/// Croner finds the matches. It has its own rule for times that a clock change skips or repeats, so a schedule that is
/// not for every hour is searched without a zone, and jiff converts its matches.
fn expected(expression: &str, zone: &TimeZone, after: Timestamp) -> Timestamp {
    let cron: Cron = expression.parse().unwrap();
    let hours: Cron = format!("0 {} * * *", expression.split(' ').nth(1).unwrap()).parse().unwrap();
    let midnight = jiff::civil::date(2025, 1, 1);
    if (0..24).all(|hour| hours.is_time_matching(&midnight.at(hour, 0, 0, 0)).unwrap()) {
        let start = jiff::ZonedDateTime::new(after, zone.clone());
        return cron.find_next_occurrence(&start, false).unwrap().timestamp();
    }
    let matches = cron.iter_after(zone.to_datetime(after - SignedDuration::from_hours(4)));
    matches.map(|local| zone.to_timestamp(local).unwrap()).filter(|run| *run > after).take(61).min().unwrap()
}

async fn assert_next_run(stage: &Stage, cron: &str, zone: &str, after: Timestamp, run: Timestamp) {
    let after = Offset::UTC.to_datetime(after).to_string();
    let select = "SELECT CONVERT(nvarchar(19), ssbroker.next_run(@P1, @P2, @P3), 126)";
    let rows = stage.broker.execute(select, &[cron.into(), zone.into(), (&after).into()]).await.unwrap();
    let seen: Option<String> = rows.first_row().unwrap().get(0).unwrap();
    assert_eq!(seen, Some(Offset::UTC.to_datetime(run).to_string()), "`{cron}` in {zone} after {after}");
}

/// A range that passes the end of its field, and its values as a list, because croner rejects such a range.
fn wrapping_range(random: &mut Rng, low: usize, high: usize) -> (String, String) {
    let first = random.usize(low + 1..=high);
    let last = random.usize(low..first);
    let step = random.usize(1..4);
    let values: Vec<String> =
        (first..=high).chain(low..=last).step_by(step).map(|it| it.to_string()).collect();
    (format!("{first}-{last}/{step}"), values.join(","))
}

/// An expression as Hangfire's users write it, and the same in five fields for croner.
fn extended_expression(random: &mut Rng) -> (String, String) {
    let name = ["0", "1", "5", "7", "SUN", "TUE", "WED", "THU", "SAT"][random.usize(..9)];
    let any = ["*", "?"][random.usize(..2)].to_owned();
    let week = random.u8(1..=5);
    let (day, weekday) = match random.u8(..6) {
        0 => ("L".to_owned(), any),
        1 => (format!("{},L", random.u8(1..=31)), any),
        2 => (any, format!("{name}L")),
        3 => (any, format!("{name}#{week}")),
        4 => (any, format!("{name}#{week},3L")),
        _ => (any, "*".to_owned()),
    };
    let month = ["*", "2"][random.usize(..2)].to_owned();
    let mut ours = [field(random, 0, 59, ""), field(random, 0, 23, ""), day, month, weekday];
    let mut theirs = ours.clone();
    for (index, (low, high)) in [(0, 59), (0, 23), (1, 31), (1, 12), (0, 6)].into_iter().enumerate() {
        let is_allowed = match index {
            2 => ours[4] == "*" && ours[3] == "*",
            3 => ours[3] == "2",
            4 => ["*", "?"].contains(&ours[2].as_str()),
            _ => true,
        };
        if is_allowed && random.u8(..4) == 0 {
            (ours[index], theirs[index]) = wrapping_range(random, low, high);
        }
    }
    let seconds = ["", "0 "][random.usize(..2)];
    (format!("{seconds}{}", ours.join(" ")), theirs.join(" "))
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn places_in_the_month_and_wrapping_ranges_agree_with_a_cron_crate_around_leap_days() {
    let stage = Stage::on_any_server().await;
    let mut random = Rng::with_seed(2);
    for _ in 0..size(300, 30_000) {
        let (ours, theirs) = extended_expression(&mut random);
        let (windows, iana) = ZONES[random.usize(..ZONES.len())];
        // 2100 is no leap year.
        let year = [2027, 2028, 2032, 2096, 2100][random.usize(..5)];
        let january: Timestamp = format!("{year}-01-20T00:00:00Z").parse().unwrap();
        let after = january + SignedDuration::from_secs(random.i64(0..45 * 86_400));
        let run = expected(&theirs, &TimeZone::get(iana).unwrap(), after);
        assert_next_run(&stage, &ours, windows, after, run).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn next_run_agrees_with_a_cron_crate_in_both_hemispheres() {
    let (stage, mut random) = (Stage::on_any_server().await, Rng::with_seed(1));
    for _ in 0..size(200, 100_000) {
        let ((windows, iana), cron) = (ZONES[random.usize(..ZONES.len())], expression(&mut random));
        let zone = TimeZone::get(iana).unwrap();
        let anywhere = Timestamp::from_second(START + random.i64(0..10 * YEAR)).unwrap();
        let change = zone.following(anywhere).next().filter(|_| random.u8(..5) > 0);
        let mut after = change
            .map_or(anywhere, |it| it.timestamp() + SignedDuration::from_secs(random.i64(-10_000..5_000)));
        // From the second step on, the search starts exactly at a run.
        for _ in 0..3 {
            let run = expected(&cron, &zone, after);
            assert_next_run(&stage, &cron, windows, after, run).await;
            after = run;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn abbreviations_and_sundays_have_their_meaning_and_anything_invalid_is_null() {
    let stage = Stage::on_any_server().await;
    let next = async |cron: &str| -> Option<String> {
        let select = "SELECT CONVERT(nvarchar(16), ssbroker.next_run(@P1, N'UTC', '2096-03-01T10:15:59.9999999'), 126)";
        stage.broker.execute(select, &[cron.into()]).await.unwrap().first_row().unwrap().get(0).unwrap()
    };
    for (cron, run) in [
        ("* * * * *", "2096-03-01T10:16"),
        ("5/20\t*  * * * ", "2096-03-01T10:25"),
        ("@Hourly", "2096-03-01T11:00"),
        ("@daily", "2096-03-02T00:00"),
        ("@weekly", "2096-03-04T00:00"),
        ("0 0 * * 7", "2096-03-04T00:00"),
        ("0 0 * * SAT-SUN", "2096-03-03T00:00"),
        ("@monthly", "2096-04-01T00:00"),
        ("0 0 * * 7#1", "2096-03-04T00:00"),
        ("00 30 9 ? JUL friL", "2096-07-27T09:30"),
        ("0 0 * * FRI-MON", "2096-03-02T00:00"),
        ("0 0 * 2 WED#5", "2108-02-29T00:00"),
        ("0 0 * 2 SUN#5", "2128-02-29T00:00"),
        ("0 0 29 2 *", "2104-02-29T00:00"),
    ] {
        assert_eq!(next(cron).await.as_deref(), Some(run), "{cron}");
    }
    let minutes = [
        "", "60", "*/0", "*/61", "60-1", "L", "1#1", "1,", ",1", "1-", "-1", "1-2-3", "*/2/2", "*-5", "+1",
        "1.0", "٣", "JAN", "?",
    ];
    let others = [
        "0 24 * * *",
        "0 0 0 * *",
        "0 0 * 13 *",
        "0 0 * * 8",
        "0 0 * MON *",
        "0 0 31 4,6 *",
        "0 * 30 2 *",
        "0 0 */2 * 1",
        "0 0 L * 5L",
        "0 0 L-1 * *",
        "0 0 5L * *",
        "0 0 5-0 * *",
        "0 0 ?,1 * *",
        "0 0 * L *",
        "0 0 * * L",
        "0 0 * * 8L",
        "0 0 * * #1",
        "0 0 * * 1#0",
        "0 0 * * 1#11",
        "0 0 * * 1-5#1",
        "0 0 * * 5L/2",
        "0 ? * * *",
        "0 12 * * ? *",
        "* 0 0 * * *",
        "0 0 0 * * * *",
    ];
    for cron in minutes.map(|minute| format!("{minute} * * * *")).iter().map(String::as_str).chain(others) {
        assert_eq!(next(cron).await, None, "{cron}");
    }
}

/// If this fails after an update of jiff, a zone has changed its rules. Take its line from the newest CLDR.
#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn every_iana_name_has_the_offsets_of_its_windows_name() {
    let stage = Stage::on_any_server().await;
    let lines: Vec<_> = NAMES
        .lines()
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once(": "))
        .collect();
    assert_eq!(stage.count("sys.time_zone_info").await, lines.len());
    let select = "SELECT DATEPART(tzoffset, DATEADD(week, value, CAST('2027-01-01' AS datetimeoffset)) AT TIME ZONE @P1)
        FROM GENERATE_SERIES(0, 51) ORDER BY value";
    for (windows, names) in lines {
        let offsets: Vec<i32> =
            stage.broker.execute(select, &[windows.into()]).await.unwrap().deserialize().unwrap();
        for name in names.split(' ') {
            let zone = TimeZone::get(name).unwrap();
            let at = |week: i64| {
                zone.to_offset(Timestamp::from_second(START + 2 * YEAR + week * 7 * 86_400).unwrap())
            };
            assert_eq!(
                (0..52).map(|week| at(week).seconds() / 60).collect::<Vec<_>>(),
                offsets,
                "{name} as {windows}"
            );
        }
    }
}
