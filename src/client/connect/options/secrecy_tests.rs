//! A property test: no part of a password appears in an error, a remark or `Debug` output, however the
//! connection string around it is malformed.

use super::*;

use fastrand::Rng;

/// Every word of a generated password contains this, and nothing else does.
const MARK: &str = "zq";
const CASES: usize = 10_000;

/// Strings as users write them; `%P` is the password, never quoted or encoded as it should be.
const FORMS: [&str; 19] = [
    "\"Server=db;User ID=u;Password=%P\"",
    "metadata=res://*/Shop.csdl;provider connection string=\"data source=db;user id=u;password=%P\"",
    "Server=db,1433;Database=Shop;User ID=u;Password=%P;Encrypt=true",
    "Password=%P;Server=db;User ID=u",
    "Server=db;User ID=u;Password='%P';Connect Timeout=5",
    "Server=db;User ID=u;Password=\"%P\"",
    "Driver={ODBC Driver 18 for SQL Server};Server=db;UID=u;PWD={%P};Encrypt=yes",
    "Server=db;User ID=u;Pasword=%P",
    "Server=db;Access Token=%P",
    "Server=db;Authentication=Active Directory Service Principal;User ID=u;Password=%P",
    "jdbc:sqlserver://db:1433;databaseName=Shop;user=u;password=%P;encrypt=true",
    "jdbc:jtds:sqlserver://db/Shop;user=u;password=%P",
    "sqlserver://db;user=u;password={%P}",
    "sqlserver://u:%P@db:1433?database=Shop",
    "sqlserver://db?user=u&password=%P&database=Shop",
    "mssql+pyodbc://u:%P@db/Shop?driver=ODBC+Driver+18",
    "Server=mssql://u:%P@db;User ID=u",
    "u:%P@db/Shop",
    "%P",
];

/// What joins the words of a password. Some make its tail look like a setting.
const JOINTS: [&str; 24] = [
    ";",
    "=",
    "==",
    "'",
    "\"",
    "{",
    "}",
    "@",
    ":",
    "/",
    "?",
    "&",
    "#",
    "%",
    " ",
    ",",
    "\\",
    "\n",
    ";;",
    "://",
    ";Encrypt=",
    ";Timeout=",
    "&encrypt=",
    ";Authentication=",
];

fn password(random: &mut Rng) -> String {
    let mut password = String::new();
    for number in 0..=random.usize(..4) {
        if number > 0 || random.usize(..8) == 0 {
            password.push_str(random.choice(JOINTS).unwrap());
        }
        password.push_str(&format!("Aa{MARK}{number}"));
    }
    password
}

/// The form, in most cases with one separator replaced by a wrong one.
fn mistyped(form: &str, random: &mut Rng) -> String {
    let separators: Vec<usize> =
        form.match_indices([';', '&', '\'', '"', '{', '}']).map(|(at, _)| at).collect();
    let mut form = form.to_owned();
    if let Some(at) = separators.get(random.usize(..separators.len() + 2)) {
        form.replace_range(*at..=*at, random.choice(["", " ", ",", "\n", "&", ";", "'", ":"]).unwrap());
    }
    form
}

fn shown(outcome: &Result<BrokerOptions>) -> String {
    match outcome {
        Ok(options) => format!("{options:?}"),
        Err(error) => format!("{error} {error:?}"),
    }
}

#[test]
fn no_part_of_a_password_is_shown_however_the_string_is_malformed() {
    let mut random = Rng::with_seed(26);
    let (mut rejected, mut leaks) = (0, Vec::new());
    for _ in 0..CASES {
        let form = random.choice(FORMS).unwrap();
        let text = mistyped(form, &mut random).replace("%P", &password(&mut random));
        let outcome = BrokerOptions::from_connection_string(&text);
        rejected += usize::from(outcome.is_err());
        let mut shown_text = shown(&outcome);
        if form != "%P" {
            shown_text += &shown(&BrokerOptions::new(&text, "u", "p"));
        }
        if shown_text.to_lowercase().contains(MARK) {
            leaks.push(format!("{text:?}: {shown_text:.200}"));
        }
    }
    assert!(leaks.is_empty(), "{} leaks, such as\n{}", leaks.len(), leaks[..leaks.len().min(20)].join("\n"));
    assert!((CASES / 2..CASES * 19 / 20).contains(&rejected), "{rejected} of {CASES} were rejected");
}

#[test]
fn a_string_that_was_pasted_with_its_surroundings_names_them() {
    const OF_ENTITY_FRAMEWORK: &str =
        "metadata=res://*/Shop.csdl|res://*/Shop.msl;provider=System.Data.SqlClient";
    let inner = format!("Server=db;User ID=u;Password={MARK}");

    for (text, cause) in [
        (format!("\"{inner}\""), "remove the quotes"),
        (format!(" '{inner}' "), "remove the quotes"),
        (format!("\"sqlserver://u:{MARK}@db\""), "remove the quotes"),
        (format!("{OF_ENTITY_FRAMEWORK};provider connection string=\"{inner}\""), "Entity Framework"),
        (
            format!("{OF_ENTITY_FRAMEWORK}; Provider Connection String=&quot;{inner}&quot;"),
            "Entity Framework",
        ),
    ] {
        let error = shown(&BrokerOptions::from_connection_string(&text));
        assert!(error.contains(cause) && !error.contains(MARK), "{error}");
    }
}
