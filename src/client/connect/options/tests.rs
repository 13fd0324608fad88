//! Connection strings as people write them, and the secrets that must not be printed.

use super::*;
use crate::client::error::ErrorKind;

fn read(text: &str) -> BrokerOptions {
    BrokerOptions::from_connection_string(text).unwrap()
}

fn refusal(text: &str) -> String {
    let error = BrokerOptions::from_connection_string(text).unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Config | ErrorKind::Unsupported), "{error:?}");
    error.to_string()
}

#[test]
fn the_usual_keywords_and_their_synonyms_are_understood() {
    let options = read(
        "Data Source=tcp:db.example.com,14330; Initial Catalog=Shop; UID=worker; PWD='se;cret'; Encrypt=no; \
         Connection Timeout=5; Command Timeout=0; App=orders; ApplicationIntent=ReadOnly; \
         MultiSubnetFailover=True; Packet Size=4096; Workstation ID=ws1; Max Pool Size=3; Persist Security \
         Info=False; Trusted_Connection=no; MultipleActiveResultSets=False; Authentication=Sql Password",
    );
    assert_eq!((options.host(), options.port()), ("db.example.com", 14330));
    assert_eq!((options.database(), options.user()), (Some("Shop"), Some("worker")));
    let Login::Sql { password, .. } = &options.login else { panic!("{:?}", options.login) };
    assert_eq!(password.expose(), "se;cret");
    assert_eq!(options.encryption, Encryption::LoginOnly);
    assert_eq!(options.connect_timeout, Duration::from_secs(5));
    assert_eq!(options.command_timeout, None);
    assert_eq!(options.application_name, "orders");
    assert!(options.read_only && options.multi_subnet_failover);
    assert_eq!((options.packet_size, options.max_pool_size), (4096, 3));
    assert_eq!(options.workstation.as_deref(), Some("ws1"));
}

#[test]
fn encryption_is_required_unless_the_string_says_otherwise() {
    let table = [
        ("", Encryption::Required),
        ("Encrypt=true", Encryption::Required),
        ("encrypt=Mandatory", Encryption::Required),
        ("Encrypt=Optional", Encryption::LoginOnly),
        ("Encrypt=strict", Encryption::Strict),
        ("Encrypt=DANGER_PLAINTEXT", Encryption::Never),
    ];
    for (part, expected) in table {
        assert_eq!(read(&format!("server=db;user=u;password=p;{part}")).encryption, expected, "{part}");
    }
}

#[test]
fn a_certificate_file_and_blind_trust_exclude_each_other() {
    let options = read("server=db;user=u;password=p;ServerCertificate=/etc/ca.pem");
    assert_eq!(options.certificate_authority, Some(PathBuf::from("/etc/ca.pem")));
    let text = refusal("server=db;user=u;password=p;ServerCertificate=a;TrustServerCertificate=yes");
    assert!(text.contains("exclude each other"), "{text}");
}

#[test]
fn what_cannot_be_honoured_is_refused_by_name() {
    let table = [
        ("server=db;user=u;Encript=true", "did you mean 'encrypt'?"),
        ("server=db;user=u;frobnicate=1", "'frobnicate' is not known"),
        ("user=u", "'Server' is missing"),
        ("server=db", "'User ID' is missing"),
        ("server=db;user=u;Authentication=ActiveDirectoryInteractive", "Interactive' is not supported; use"),
        ("server=db;pwd=p;Authentication=ActiveDirectoryDefault", "takes no 'Password'"),
        ("server=db;user=u;Authentication=ActiveDirectoryServicePrincipal", "client secret in 'Password'"),
        ("server=db;Trusted_Connection=yes;Authentication=ActiveDirectoryMSI", "exclude each other"),
        ("server=db;Access Token=eyJ0;Authentication=ActiveDirectoryMSI", "exclude each other"),
        #[cfg(not(feature = "entra"))]
        ("server=db;Authentication=ActiveDirectoryMSI", "the Cargo feature `entra`"),
        ("server=db;user=u;Authentication=Magic", "expected Active Directory Managed Identity"),
        ("server=db;user=u;Authentication=AccessToken", "exclude each other"),
        ("server=db;user=u;Column Encryption Setting=Enabled", "always encrypted"),
        ("server=db;user=u;Connect Retry Count=256", "expected 0 to 255"),
        ("server=db;user=u;Connect Retry Interval=0", "expected 1 to 60"),
        ("server=db;user=u;IPAddressPreference=V5", "expected IPv4First"),
        ("server=db;user=u;Encrypt=maybe", "expected true, false or strict"),
        ("server=db;user=u;Connect Timeout=soon", "expected a whole number"),
        ("server=db;user=u;Packet Size=1", "between 512 and 32768"),
        ("server=db;user=u;Packet Size=32769", "between 512 and 32768"),
        ("server=db;user=u;AttachDbFilename=C:\\x.mdf", "name the database"),
        ("DSN=shop;user=u", "data source names are not resolved"),
        ("server=db;user=u;Access Token=eyJ0", "exclude each other"),
        ("server=db;Access Token=${env:TOKEN}", "expected ${file:PATH}"),
        ("server=db;user=u;Min Pool Size=20;Max Pool Size=10", "larger than Max Pool Size"),
    ];
    for (text, reason) in table {
        let refusal = refusal(text);
        assert!(refusal.contains(reason), "{text}: {refusal}");
    }
}

/// Assumed: ADO.NET accepts these values.
#[test]
fn values_at_the_limits_of_ado_net_are_accepted() {
    let options = read("server=db;user=u;MultiSubnetFailover=1;Packet Size=32768;Connect Timeout=0");
    assert!(options.multi_subnet_failover);
    assert_eq!((options.packet_size, options.connect_timeout), (LARGEST_PACKET, FOR_EVER));
    assert!(options.remarks().is_empty());
    assert!(tokio::time::Instant::now().checked_add(FOR_EVER).is_some());
}

/// Real-world strings: the remark for an ignored setting names it and what applies instead, and does not show its
/// value.
#[test]
fn wishes_of_other_drivers_are_passed_over_with_a_remark() {
    for (wish, instead) in [
        ("MultipleActiveResultSets=True", "one request at a time"),
        ("MARS_Connection=yes", "one request at a time"),
        ("MarsConn=yes", "one request at a time"),
        ("Pooling=False", "connections are pooled"),
        ("Current Language=us_english", "default language of the login"),
        ("Language=us_english", "default language of the login"),
        ("Failover_Partner=db2", "only the named server"),
        ("Network Library=dbnmpntw", "uses tcp"),
        ("Enlist=true", "no distributed transaction"),
        ("QuotedId=No", "QUOTED_IDENTIFIER is on"),
        ("QueryLog_On=yes", "no log of its own"),
        ("KeyStoreSecret=hunter2", "no key is asked for"),
    ] {
        let options = read(&format!("server=db;user=u;{wish}"));
        let [remark] = options.remarks() else { panic!("{wish}: {:?}", options.remarks()) };
        let (keyword, value) = wish.split_once('=').unwrap();
        assert!(remark.contains(&format!("'{keyword}'")) && remark.contains(instead), "{remark}");
        assert!(!remark.contains(value), "{remark}");
    }
    let quiet =
        "server=db;user=u;MARS Connection=no;Pooling=yes;Failover Partner=;Enlist=false;Replication=0";
    assert!(read(quiet).remarks().is_empty());
}

#[test]
fn strings_of_odbc_and_ole_db_are_understood() {
    let odbc = read(
        "Driver={ODBC Driver 18 for SQL \
         Server};Server=tcp:db,1500;Database=Shop;UID=u;PWD={a;b};Encrypt=yes; \
         TrustServerCertificate=yes;MultiSubnetFailover=Yes;APP=shop;WSID=w;AnsiNPW=Yes;Trusted_Connection=No",
    );
    let ole_db = read(
        "Provider=MSOLEDBSQL19;Data Source=tcp:db,1500;Initial Catalog=Shop;User ID=u;Password='a;b'; Use \
         Encryption for Data=Mandatory;Trust Server Certificate=True;MultiSubnetFailover=True;Application \
         Name=shop; Workstation ID=w;Auto Translate=False;OLE DB Services=-2",
    );
    for options in [odbc, ole_db] {
        assert_eq!((options.host(), options.port(), options.database()), ("db", 1500, Some("Shop")));
        let Login::Sql { user, password } = &options.login else { panic!("{:?}", options.login) };
        assert_eq!((user.as_str(), password.expose()), ("u", "a;b"));
        assert_eq!(options.encryption, Encryption::Required);
        assert!(options.trust_server_certificate && options.multi_subnet_failover);
        assert_eq!((options.application_name.as_str(), options.workstation.as_deref()), ("shop", Some("w")));
        assert!(options.remarks().is_empty(), "{:?}", options.remarks());
    }
}

#[test]
fn keywords_of_waiting_and_of_the_network_are_honoured() {
    let options = read(
        "server=db;user=u;Connect Retry Count=3;ConnectRetryInterval=7;KeepAlive=0;Connection Lifetime=60; \
         IP Address Preference=IPv6First;Network Library=DBMSSOCN;Column Encryption \
         Setting=Disabled;Failover Partner=",
    );
    assert_eq!(
        (options.connect_retries, options.connect_retry_interval),
        (Some(3), Some(Duration::from_secs(7)))
    );
    assert_eq!((options.tcp_keepalive, options.connection_lifetime), (None, Some(Duration::from_secs(60))));
    assert_eq!(options.address_preference, AddressPreference::V6);
}

#[test]
fn integrated_security_is_understood_in_all_its_forms_and_the_user_beside_it_does_not_count() {
    for text in ["Integrated Security=SSPI", "Integrated Security=true", "Trusted_Connection=yes"] {
        let options = read(&format!("server=db;{text};Server SPN=MSSQLSvc/listener:1433"));
        assert!(options.login.is_integrated() && options.remarks().is_empty(), "{text}");
        assert_eq!((options.user(), options.server_spn.as_deref()), (None, Some("MSSQLSvc/listener:1433")));
    }
    #[cfg(not(feature = "ntlm"))]
    {
        let options = read("server=db;Trusted_Connection=yes;user=D\\u;password=hunter2");
        let [remark] = options.remarks() else { panic!("{:?}", options.remarks()) };
        assert!(options.login.is_integrated() && remark.contains("ticket"), "{remark}");
    }
    assert!(read("server=db;user=u").with_integrated_security().login.is_integrated());
}

#[test]
fn a_token_login_needs_its_provider_before_it_connects() {
    struct Fixed;
    impl TokenProvider for Fixed {
        async fn token(&self) -> Result<String> {
            Ok("hunter2".to_owned())
        }
    }
    let options = read("server=db;Authentication=AccessToken");
    assert_eq!(options.user(), None);
    let error = options.clone().check_login().unwrap_err().to_string();
    assert!(error.contains("add 'Access Token=${file:PATH}'"), "{error}");
    let options = options.with_token_provider(Fixed).check_login().unwrap();
    assert!(!format!("{options:?}").contains("hunter2"));
}

#[test]
fn the_last_of_two_values_counts_as_in_ado_net() {
    assert_eq!(read("server=a;server=b;user=u").host(), "b");
    assert_eq!(read("server=a;user=u;database=x;initial catalog=").database(), None);
}

#[test]
fn an_empty_value_asks_for_the_default_as_in_ado_net() {
    let empty =
        ["Encrypt", "Trusted_Connection", "Connect Timeout", "Packet Size", "HostNameInCertificate", "App"];
    let options = read(&format!("server=db;user=u;{}=", empty.join("=;")));
    let plain = read("server=db;user=u");
    assert_eq!(format!("{options:?}"), format!("{plain:?}"));
}

/// ADO.NET allows 100 connections by default, so existing strings often set only `Min Pool Size`.
#[test]
fn the_smallest_size_of_the_pool_alone_contradicts_nothing() {
    let options = read("server=db;user=u;Min Pool Size=20");
    assert_eq!((options.min_pool_size, options.max_pool_size), (20, 20));
    assert_eq!(read("server=db;user=u;Min Pool Size=2").max_pool_size, 10);
}

#[test]
fn the_password_does_not_print() {
    for rest in ["hunter2", "hunter2=x", "'hunter2"] {
        let text = refusal(&format!("server=db;user=u;password=p;{rest}"));
        assert!(!text.contains("hunter2"), "{text}");
    }
    let options = read("server=db;user=u;password=hunter2");
    assert!(!format!("{options:?} {options:#?}").contains("hunter2"));
}
