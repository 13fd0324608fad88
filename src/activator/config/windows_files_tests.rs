//! Configurations as written on Windows, with drives, shares, spaces, line endings and code pages. They are parsed
//! the same way on every system.

use super::{Config, parse};
use crate::activator::config::testing::Nothing;
use crate::activator::platform::HAS_DRIVES;
use std::path::Path;

const FOLDER: &str = r"C:\Program Files\Service Broker\External Activator\Config";

fn config(name: &str, bytes: &[u8]) -> Config {
    let loaded = parse(Path::new(name), Path::new(FOLDER), bytes, &Nothing);
    loaded.unwrap_or_else(|error| panic!("{name}: {error:?}")).config
}

/// An `EAService.config` with this declaration, program, arguments and working directory.
fn old(declaration: &str, program: &str, arguments: &str, folder: &str) -> String {
    format!(
        r#"{declaration}
<Activator xmlns="http://schemas.microsoft.com/sqlserver/2008/10/servicebroker/externalactivator">
  <NotificationServiceList>
    <NotificationService name="//n" id="1" enabled="true">
      <Description/>
      <ConnectionString><Unencrypted>server=DB1;database=D;Integrated Security=true</Unencrypted></ConnectionString>
    </NotificationService>
  </NotificationServiceList>
  <ApplicationServiceList>
    <ApplicationService name="Aufträge" enabled="true">
      <OnNotification>
        <ServerName>DB1</ServerName><DatabaseName>D</DatabaseName><SchemaName>dbo</SchemaName><QueueName>q</QueueName>
      </OnNotification>
      <LaunchInfo>
        <ImagePath>{program}</ImagePath><CmdLineArgs>{arguments}</CmdLineArgs><WorkDir>{folder}</WorkDir>
      </LaunchInfo>
      <Concurrency min="1" max="1"/>
    </ApplicationService>
  </ApplicationServiceList>
  <LogSettings><LogFilter/></LogSettings>
</Activator>
"#
    )
}

#[test]
fn drives_shares_and_blanks_in_paths_stay_as_written() {
    for (program, folder) in [
        (r"C:\Program Files\Orders\handler.exe", r"D:\data\in work"),
        (r"\\files.corp\apps$\Orders\handler.exe", r"\\files.corp\in work"),
        (r"c:/apps/handler.exe", r"C:\"),
    ] {
        let arguments = r#""C:\in work\\" %queue% \\host\x"#;
        let app = &config("EAService.config", old("", program, arguments, folder).trim_start().as_bytes())
            .applications[0];
        assert_eq!(
            (app.command.as_path(), app.work_dir.as_deref()),
            (Path::new(program), Some(Path::new(folder)))
        );
        let values = super::MacroValues { server: "DB1", database: "D", schema: "dbo", queue: "q" };
        assert_eq!(app.arguments_for(values), [r"C:\in work\", "q", r"\\host\x"]);

        let new = format!(
            "[[notification]]\nname = '//n'\nconnection = 'server=x;user id=u;password=p'\n[[app]]\nname = 'a'\ncommand \
             = '{program}'\nwork_dir = '{folder}'\non = {{ database = 'D', schema = 'dbo', queue = 'q' }}\n"
        );
        let app = &config("activator.toml", new.as_bytes()).applications[0];
        assert_eq!(
            (app.command.as_path(), app.work_dir.as_deref()),
            (Path::new(program), Some(Path::new(folder)))
        );
    }
}

#[test]
fn lines_may_end_as_on_windows() {
    let text = old("", r"C:\a.exe", "x", "").trim_start().to_owned();
    assert_eq!(
        config("EAService.config", text.replace('\n', "\r\n").as_bytes()),
        config("EAService.config", text.as_bytes())
    );
    let text = "[[notification]]\nname = '//n'\nconnection = 'server=x;user id=u;password=p'\n\n[[app]]\nname = \
                'a'\ncommand = 'python3'\nargs = [\n  'one',\n  'two',\n]\non = { database = 'D', schema = 'dbo', queue = 'q' }\n";
    assert_eq!(
        config("activator.toml", text.replace('\n', "\r\n").as_bytes()),
        config("activator.toml", text.as_bytes())
    );
}

#[test]
fn both_code_pages_of_western_windows_give_the_same_text() {
    let text = |declaration: &str| old(declaration, r"C:\Aufträge\größe.exe", "€", "");
    let western = text(r#"<?xml version="1.0" encoding="windows-1252"?>"#);
    let (western, _, had_errors) = encoding_rs::WINDOWS_1252.encode(&western);
    assert!(!had_errors);
    let unicode = text(r#"<?xml version="1.0" encoding="cp65001"?>"#);
    let marked = format!("\u{feff}{}", text(r#"<?xml version="1.0" encoding="utf-8"?>"#));
    let expected = config("EAService.config", text(r#"<?xml version="1.0"?>"#).as_bytes());
    assert_eq!(expected.applications[0].name, "Aufträge");
    assert_eq!(expected.applications[0].command, Path::new(r"C:\Aufträge\größe.exe"));
    for bytes in [&*western, unicode.as_bytes(), marked.as_bytes()] {
        assert_eq!(config("EAService.config", bytes), expected);
    }
}

#[test]
fn a_path_beside_the_file_is_taken_from_its_folder_where_that_can_be() {
    let text = old("", r"bin\handler.exe", "", "");
    let parsed =
        parse(Path::new("EAService.config"), Path::new(FOLDER), text.trim_start().as_bytes(), &Nothing);
    match parsed {
        Ok(loaded) => {
            let expected = Path::new(FOLDER).join(r"bin\handler.exe");
            assert!(HAS_DRIVES && loaded.config.applications[0].command == expected);
        }
        Err(error) => assert!(!HAS_DRIVES && format!("{error:?}").contains("relative Windows path")),
    }
}
