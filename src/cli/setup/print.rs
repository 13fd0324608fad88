//! `setup print`: renders a script from its template and the topology.
//!
//! No value reaches a script unescaped. A template must mark each as a name or a string, or it is rejected.

use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Serde, ValueKind};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, Value, context};

use super::lock::with_lock;
use super::topics::Topic;
use super::topology::{Side, Topology, TopologyArguments, check_name};
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::quoted_text;
use crate::client::statements::setup_tables::{REQUIRE_OWNER, SKIP_UNLESS_OWNER};
use crate::client::{Part, QueueName, Table, quote};

/// Port that Microsoft's pages use for endpoints of Service Broker.
const PORT: u16 = 4022;
/// A placeholder for the `$` of a `$(` in a user's value, until the script is complete. It is unambiguous because no
/// value has a control character.
const ESCAPED_DOLLAR: &str = "\u{1}";
/// sqlcmd has no escape for `$(`, but it does not search the value of a variable for further variables.
const DOLLAR_VARIABLE: &str = "\
    -- A name in this script has a dollar sign before a parenthesis. This variable keeps sqlcmd from expanding it.\n\
    :setvar SsbrokerDollar \"$\"\n";
/// Whether the macro `check_logins` has stopped the script.
pub(in crate::cli) const HAS_LOGIN_PROBLEM: &str = "SESSION_CONTEXT(N'ssbroker.login_problem') IS NOT NULL";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// What to set up
    topic: Topic,
    #[command(flatten)]
    topology: TopologyArguments,
    /// Print only the part for this side's server
    #[arg(long, value_enum)]
    side: Option<SideName>,
    /// Let the target service accept messages from anonymous senders
    #[arg(long)]
    anonymous: bool,
    /// Name under which other servers know this server's certificate
    #[arg(long, value_name = "NAME", default_value = "Broker")]
    instance: String,
    /// The other server, by the name of its certificate or as a Windows account (DOMAIN\host$)
    #[arg(long, value_name = "NAME")]
    peer: Option<String>,
    /// Port of the endpoint
    #[arg(long, default_value_t = PORT, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
    /// Expiry date of the certificates [default: in one year]
    #[arg(long, value_name = "YYYY-MM-DD", value_parser = date)]
    expires: Option<String>,
    /// For transport-security: make the endpoint use the renewed certificate, once the other servers know it
    #[arg(long)]
    switch: bool,
    /// For restored: delete every message in this copy of a database, and pause its schedules
    #[arg(long, value_name = "DATABASE")]
    copy: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum SideName {
    From,
    To,
}

impl Arguments {
    fn peer_is_windows(&self) -> bool {
        self.peer.as_ref().is_some_and(|peer| peer.contains('\\'))
    }
}

/// Prints the script.
pub(super) fn run(arguments: &Arguments) -> Result<ExitStatus, CliError> {
    terminal::say_exactly(format!("{}\n", script(arguments)?.trim_end()).as_bytes());
    Ok(ExitStatus::Done)
}

fn script(arguments: &Arguments) -> Result<String, CliError> {
    let topology = arguments.topology.topology()?;
    let topic = arguments.topic;
    if arguments.switch && (topic != Topic::TransportSecurity || arguments.peer_is_windows()) {
        return Err(CliError::usage("--switch is for the script transport-security with a certificate"));
    }
    if arguments.copy.is_some() && topic != Topic::Restored {
        return Err(CliError::usage("--copy is for the script restored"));
    }

    let Some(mut template) = topic.template() else { return Ok(with_lock(&Table::script_of_all())) };
    let sides = [&topology.from, &topology.to];
    if topic == Topic::Teardown && sides.iter().all(|side| side.service.is_none() && side.queue.is_none()) {
        return own_teardown(&topology);
    }

    let names_a_part =
        |side: &&Side| side.database.is_some() || side.service.is_some() || side.queue.is_some();
    if topic == Topic::Restored && sides.iter().any(names_a_part) {
        return Err(CliError::usage(
            "this script covers the whole database in which it runs; leave out the options for --from and --to",
        ));
    }
    if arguments.copy.is_some() {
        template = include_str!("templates/restored-copy.sql");
    }

    let mut missing = topic.missing(&topology);
    if topic == Topic::TransportTrust && arguments.peer.is_none() {
        missing.push("--peer");
    }
    if topic == Topic::DialogTrust && arguments.side.is_none() {
        missing.push("--side");
    }
    if !missing.is_empty() {
        return Err(CliError::usage(format!("this script needs {}", missing.join(", "))));
    }

    let from = &topology.from.database;
    let to = &topology.to.database;
    if topic == Topic::DialogSecurity
        && arguments.side.is_none()
        && (from == to || from.is_none() || to.is_none())
    {
        return Err(CliError::usage(
            "dialog security is for two databases: name them with --from-database and --to-database, or with \
             --side the one of this server",
        ));
    }

    for name in
        [Some(&arguments.instance), arguments.peer.as_ref(), arguments.copy.as_ref()].into_iter().flatten()
    {
        check_name(name)?;
    }

    render(template, values(arguments, &topology))
        .map_err(|error| CliError::usage("the script cannot be written").because(error))
}

/// The script that removes ssbroker's own objects: `sql/99-teardown.sql` without the parts for its example.
fn own_teardown(topology: &Topology) -> Result<String, CliError> {
    let databases = [&topology.from.database, &topology.to.database];
    if databases.iter().any(|database| database.is_some()) {
        return Err(CliError::usage(
            "without --from and --to, this script removes ssbroker's own objects from the database in which it runs; \
             leave out --from-database and --to-database",
        ));
    }
    let parts =
        include_str!("../../../sql/99-teardown.sql").split("    -- The example of scripts 02 and 03.\n");
    Ok(parts.map(|part| part.split_once("-- End of the example.\n").map_or(part, |(_, rest)| rest)).collect())
}

fn values(arguments: &Arguments, topology: &Topology) -> Value {
    let side = |name| arguments.side.is_none_or(|side| side == name);
    context! {
        from => Serde(&topology.from),
        to => Serde(&topology.to),
        contract => topology.contract.clone(),
        messages => topology.messages.clone(),
        replies => topology.replies.clone(),
        activator => Serde(&topology.activator),
        activator_receives => topology.activator_receives(),
        one_database => topology.from.database == topology.to.database,
        one_server => arguments.side.is_none(),
        at_from => side(SideName::From),
        at_to => side(SideName::To),
        anonymous => arguments.anonymous,
        instance => arguments.instance.clone(),
        peer => arguments.peer.clone(),
        peer_is_windows => arguments.peer_is_windows(),
        switch => arguments.switch,
        copy => arguments.copy.clone(),
        port => arguments.port,
        roles => Part::Roles.script(),
        require_owner => REQUIRE_OWNER,
        skip_unless_owner => SKIP_UNLESS_OWNER,
        has_login_problem => HAS_LOGIN_PROBLEM,
        expires => arguments.expires.clone(),
    }
}

/// Writes a script for sqlcmd or `setup run`.
pub(in crate::cli) fn render(template: &str, values: Value) -> Result<String, Error> {
    render_with(&[], template, values)
}

/// Like [`render`], for a template that includes these parts, each by its name.
pub(in crate::cli) fn render_with(
    parts: &[(&str, &str)],
    template: &str,
    values: Value,
) -> Result<String, Error> {
    let script = fill(parts, template, values)?;
    Ok(match script.contains(ESCAPED_DOLLAR) {
        true => DOLLAR_VARIABLE.to_owned() + &script.replace(ESCAPED_DOLLAR, "$(SsbrokerDollar)"),
        false => script,
    })
}

/// Writes one batch that goes to the server as it is.
pub(in crate::cli) fn render_batch(template: &str, values: Value) -> Result<String, Error> {
    Ok(fill(&[], template, values)?.replace(ESCAPED_DOLLAR, "$"))
}

fn fill(parts: &[(&str, &str)], template: &str, values: Value) -> Result<String, Error> {
    let mut environment = Environment::new();
    let mut syntax = SyntaxConfig::builder();
    environment.set_syntax(syntax.trim_blocks(true).lstrip_blocks(true).build()?);

    environment.add_filter("name", |name: String| escaped(&quote(&name)));
    environment.add_filter("text", |text: String| escaped(&quoted_text(&text)));
    environment.add_filter("queue", |name: String| queue(&name));
    environment.add_filter("bare", |name: String| QueueName::new(name).map(|it| it.name().to_owned()).ok());
    environment.add_filter("plain", |quoted: String| quoted);
    environment.add_filter("sql", |sql: String| escaped(&sql));
    environment.add_filter("word", Value::from_safe_string);

    environment.set_auto_escape_callback(|_| AutoEscape::Custom("sql".into()));
    environment.set_formatter(|out, _state, value| {
        if value.is_safe() || value.kind() == ValueKind::Number {
            return out.write_str(&value.to_string()).map_err(Error::from);
        }
        Err(Error::new(ErrorKind::BadEscape, format!("the template writes {value:?} without quotes")))
    });
    environment.set_undefined_behavior(minijinja::UndefinedBehavior::Strict);

    environment.add_template("shared", include_str!("templates/shared.sql"))?;
    environment.add_template("awaited-replies", include_str!("templates/awaited-replies.sql"))?;
    environment.add_template("binding", include_str!("templates/binding.sql"))?;
    environment.add_template("pooled", include_str!("templates/pooled.sql"))?;
    environment.add_template("removing", include_str!("templates/removing.sql"))?;
    environment.add_template("retire", include_str!("templates/retire.sql"))?;
    for &(name, part) in parts {
        environment.add_template(name, part)?;
    }
    environment.add_template("script", template)?;

    // Blocks of templates leave empty lines behind.
    let text = environment.get_template("script")?.render(values)?;
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    Ok(lines.map(|line| format!("{}\n", line.trim_end())).collect())
}

/// A quoted value that may be written to a script, with every `$(` protected from sqlcmd.
fn escaped(quoted: &str) -> Value {
    Value::from_safe_string(quoted.replace("$(", &format!("{ESCAPED_DOLLAR}(")))
}

/// A quoted queue name with its schema, which defaults to `dbo`.
fn queue(name: &str) -> Result<Value, Error> {
    let name =
        QueueName::new(name).map_err(|error| Error::new(ErrorKind::InvalidOperation, error.to_string()))?;
    let schema = name.schema().unwrap_or("dbo");
    Ok(escaped(&format!("{}.{}", quote(schema), quote(name.name()))))
}

/// Converts `YYYY-MM-DD` to `YYYYMMDD`, which the server reads the same way under every language setting.
fn date(text: &str) -> Result<String, String> {
    let parts: Vec<&str> = text.split('-').collect();
    let number =
        |part: &str, digits: usize| part.len() == digits && part.bytes().all(|it| it.is_ascii_digit());
    match parts[..] {
        [year, month, day] if number(year, 4) && number(month, 2) && number(day, 2) => {
            Ok(format!("{year}{month}{day}"))
        }
        _ => Err("write YYYY-MM-DD".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use minijinja::context;

    use super::{date, render};

    #[test]
    fn a_value_without_quotes_does_not_reach_a_script() {
        let written = |template: &str| render(template, context! { a => "o'x]y", n => 7 });
        assert_eq!(written("{{ a|name }} {{ a|text }} {{ n }}").unwrap(), "[o'x]]y] N'o''x]y' 7\n");
        assert_eq!(written("{{ a|name|text }}").unwrap(), "N'[o''x]]y]'\n");
        assert!(written("{{ a }}").is_err());
        assert!(written("{{ b|name }}").is_err());
    }

    #[test]
    fn days_are_written_as_every_language_reads_them() {
        assert_eq!(date("2030-01-31"), Ok("20300131".to_owned()));
        assert!(date("31.1.2030").is_err());
    }
}
