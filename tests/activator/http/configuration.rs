//! The keys of `[app.http]`: invalid values, secrets and conversion.

use std::io;
use std::path::Path;

use ssbroker::activator::config::{self, Config, Reading, Resolver, Target};

use super::stage::{SECRET, application};
use crate::activator::daemon::text;

const URL: &str = "https://127.0.0.1/s3cret";

struct Secrets;

impl Resolver for Secrets {
    fn environment(&self, name: &str) -> Option<String> {
        [("URL", URL), ("KEY", SECRET)]
            .iter()
            .find(|(known, _)| *known == name)
            .map(|(_, value)| (*value).to_owned())
    }

    fn file(&self, _path: &Path) -> io::Result<String> {
        Ok("s3cret\nsecond line".to_owned())
    }
}

fn load(text: &str) -> Result<Config, String> {
    let loaded = config::parse(Path::new("a.toml"), Path::new("/"), text.as_bytes(), &Secrets);
    loaded.map(|loaded| loaded.config).map_err(|error| format!("{:?}", error.faults()))
}

fn file(url: &str, keys: &str) -> String {
    text(Path::new("/state"), &application(url, keys))
}

#[test]
fn an_invalid_value_is_explained_and_not_repeated() {
    let urls = [
        ("s3cret", "http:// or https://"),
        ("ftp://127.0.0.1/s3cret", "http:// or https://"),
        ("http://127.0.0.1/s3cret a", "not a valid URL"),
        ("http://user:s3cret@127.0.0.1/", "authorization"),
        ("http://127.0.0.1:99999/s3cret", "port"),
        ("http://münchen.test/s3cret", "xn--"),
        ("${env:NONE}", "'NONE' is not set"),
    ];
    let keys = [
        ("http.secret = 'whsec_s3cret!'", "base64"),
        ("http.secret = 'whsec_'", "base64"),
        ("http.secret = []", "empty array"),
        ("http.secret = ['${env:KEY}', '${env:KEY}', '${env:KEY}']", "two during a rotation"),
        ("http.headers.authorization = '${file:token}'", "line break"),
        ("http.headers.'authorization: s3cret' = 'x'", "not a valid header name"),
        ("http.headers.Webhook-Id = 's3cret'", "reserved"),
        ("http.headers = { a = 's3cret', A = 's3cret' }", "twice"),
        ("http.ca = 'ca.pem'", "no certificate"),
        ("http.timeout = '0s'", "1ms to 1h"),
        ("http.retry_schedule = ['5s', '8d']", "1ms to 7d"),
        ("http.retry_schedule = ['5']", "not a duration"),
        ("http.retry_schedule = []", "empty array"),
        ("http.retry_schedule = ['5s']\nhttp.attempts = 2", "remove http.attempts"),
        ("http.retry_schedule = ['5s']\nhttp.retry = '1s'", "remove http.retry"),
        ("http.timeout = '61m'", "1ms to 1h"),
        ("jobs = true\nhttp.timeout = '25h'", "to 1d"),
        ("http.end = 'always'", "with a message type"),
        ("http.end = {}", "lacks 'on'"),
        ("http.end.on = ''", "end.on"),
        ("http.end = { on = 'a', after = 'b' }", "'after' is not a key"),
        ("http.success = []", "empty array"),
        ("http.success = 204", "an array of whole numbers"),
        ("http.success = ['204']", "a whole number"),
        ("http.success = [204, 404]", "from 200 to 299"),
        ("http.success = [204]\nhttp.reply = 'r'", "add 200 to http.success"),
        ("http.reply = ''", "http.reply"),
        ("http.fromat = 'body'", "did you mean 'format'"),
        ("command = 'handler'", "starts no process"),
        ("timeout = '5s'", "belongs in [app.http]"),
        ("feed.batch = 5", "put these keys in [app.http]"),
        ("max = 257", "at most 256"),
    ];
    let mut cases: Vec<_> = urls.iter().map(|(url, expected)| (file(url, ""), *expected)).collect();
    cases.extend(keys.map(|(keys, expected)| (file(URL, keys), expected)));
    cases.push((file(URL, "").replace("kind = \"http\"", ""), "'http' needs kind"));
    cases.push((file(URL, "").replace("http.url", "# url"), "needs a table [app.http]"));
    for (text, expected) in cases {
        let errors = load(&text).unwrap_err();
        assert!(errors.contains(expected) && !errors.contains("s3cret"), "{text}\n{errors}");
    }
}

#[test]
fn secrets_are_hidden_from_debug_output_and_from_handlers() {
    let config = load(&file("${env:URL}", "http.secret = '${env:KEY}'\nhttp.headers.a = 's3cret'")).unwrap();
    assert!(!format!("{config:?}").contains("s3cret"));
    assert_eq!(Vec::from_iter(&config.secret_variables), ["KEY", "URL"]);
}

#[test]
fn a_conversion_keeps_every_key_or_says_that_it_cannot() {
    let keys = "http.secret = '${env:KEY}'\nhttp.headers.a = 'b'\nhttp.format = 'cloudevents'\nhttp.timeout = '3s'\n\
                http.reply = 'r'\nhttp.max_response = '2KiB'\nhttp.attempts = 9\nhttp.encoding = 'utf-8'\n\
                http.success = [200, 204]\nhttp.end.on = 'last'";
    let text = file("${env:URL}", keys);
    let convert =
        |target| config::convert(Path::new("a.toml"), text.as_bytes(), Reading::default(), Some(target));
    assert_eq!(load(&convert(Target::Toml).unwrap().text).unwrap(), load(&text).unwrap());
    let scheduled = file(URL, "http.retry_schedule = ['5s', '1d']\nhttp.end = 'each'");
    let converted =
        config::convert(Path::new("a.toml"), scheduled.as_bytes(), Reading::default(), Some(Target::Toml));
    assert_eq!(load(&converted.unwrap().text).unwrap(), load(&scheduled).unwrap());
    let errors = format!("{:?}", convert(Target::EaService).unwrap_err().faults());
    assert!(errors.contains("EAService.config cannot express"), "{errors}");
}
