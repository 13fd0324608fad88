//! Logins, users, roles, permissions, EXECUTE AS.

use super::broker::TextOrVariable;
use super::name::{Ident, ObjectName};

/// A statement about principals or permissions.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum SecurityStatement {
    /// `CREATE LOGIN`
    CreateLogin(LoginDefinition),
    /// `ALTER LOGIN`
    AlterLogin(LoginDefinition),
    /// `CREATE USER`
    CreateUser(UserDefinition),
    /// `ALTER USER`
    AlterUser(UserDefinition),
    /// `CREATE ROLE`
    CreateRole {
        /// The role.
        name: Ident,
        /// AUTHORIZATION.
        owner: Option<Ident>,
    },
    /// `ALTER ROLE`
    AlterRole {
        /// The role.
        name: Ident,
        /// What to do to it.
        action: RoleAction,
    },
    /// `ALTER SERVER ROLE`
    AlterServerRole {
        /// The role.
        name: Ident,
        /// What to do to it.
        action: RoleAction,
    },
    /// `ALTER AUTHORIZATION ON ..`
    AlterAuthorization {
        /// The class before `::`, in upper case.
        class: Option<String>,
        /// The securable.
        securable: ObjectName,
        /// The new owner; `None` is SCHEMA OWNER.
        owner: Option<Ident>,
    },
    /// `GRANT`, `DENY`, `REVOKE`
    Permission(PermissionStatement),
    /// `EXECUTE AS ..` as a statement
    ExecuteAs(ExecuteAsStatement),
    /// `REVERT`
    Revert,
    /// `CREATE MASTER KEY` and the other master key statements
    MasterKey(MasterKeyStatement),
    /// `CREATE`, `DROP`, `OPEN` and `CLOSE SYMMETRIC KEY`
    SymmetricKey(SymmetricKeyStatement),
    /// `CREATE`, `ALTER`, `DROP` and `BACKUP CERTIFICATE`
    Certificate(CertificateStatement),
    /// `CREATE`, `ALTER` and `DROP ENDPOINT`
    Endpoint(EndpointStatement),
}

/// A statement about a TCP endpoint FOR SERVICE_BROKER.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum EndpointStatement {
    /// `CREATE ENDPOINT`
    Create {
        /// The endpoint.
        name: Ident,
        /// AUTHORIZATION: a login.
        owner: Option<Ident>,
        /// The rest.
        options: EndpointOptions,
    },
    /// `ALTER ENDPOINT`
    Alter {
        /// The endpoint.
        name: Ident,
        /// What changes.
        options: EndpointOptions,
    },
    /// `DROP ENDPOINT`
    Drop(Ident),
}

/// The options of CREATE and ALTER ENDPOINT. Omitted options are `None` or empty. Words are in upper case.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct EndpointOptions {
    /// STATE.
    pub(crate) state: Option<String>,
    /// LISTENER_PORT.
    pub(crate) port: Option<u16>,
    /// LISTENER_IP: ALL or an address.
    pub(crate) address: Option<String>,
    /// AUTHENTICATION: WINDOWS and CERTIFICATE in the order written, with their details.
    pub(crate) authentication: Vec<EndpointAuthentication>,
    /// ENCRYPTION, with the algorithms in order.
    pub(crate) encryption: Option<(String, Vec<String>)>,
    /// MESSAGE_FORWARDING = ENABLED.
    pub(crate) forwards: Option<bool>,
    /// MESSAGE_FORWARD_SIZE.
    pub(crate) forward_size: Option<i32>,
}

/// One way to authenticate other instances.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum EndpointAuthentication {
    /// `WINDOWS`, with NTLM, KERBEROS or NEGOTIATE.
    Windows(String),
    /// `CERTIFICATE name`
    Certificate(Ident),
}

/// A statement about a certificate of the current database; passwords are as written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CertificateStatement {
    /// `CREATE CERTIFICATE`
    Create {
        /// The certificate.
        name: Ident,
        /// AUTHORIZATION.
        owner: Option<Ident>,
        /// Where it comes from.
        source: CertificateSource,
        /// `ACTIVE FOR BEGIN_DIALOG`; ON if omitted.
        active: bool,
    },
    /// `ALTER CERTIFICATE .. REMOVE PRIVATE KEY`
    RemoveKey(Ident),
    /// `ALTER CERTIFICATE .. WITH PRIVATE KEY (..)`
    AlterKey(Ident, PrivateKeyOptions),
    /// `ALTER CERTIFICATE .. WITH ACTIVE FOR BEGIN_DIALOG = ..`
    Activate(Ident, bool),
    /// `DROP CERTIFICATE`
    Drop(Ident),
    /// `BACKUP CERTIFICATE .. TO FILE = .. [WITH PRIVATE KEY (..)]`
    Backup {
        /// The certificate.
        name: Ident,
        /// Its file.
        file: String,
        /// The private key.
        key: Option<PrivateKeyOptions>,
    },
}

/// Where a new certificate comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CertificateSource {
    /// A new self-signed certificate.
    New {
        /// SUBJECT.
        subject: String,
        /// START_DATE.
        starts: Option<String>,
        /// EXPIRY_DATE.
        expires: Option<String>,
        /// ENCRYPTION BY PASSWORD.
        password: Option<String>,
    },
    /// `FROM FILE`
    File(String, Option<PrivateKeyOptions>),
    /// `FROM BINARY`
    Binary(Vec<u8>, Option<PrivateKeyOptions>),
}

/// `WITH PRIVATE KEY (..)`. Omitted options are `None`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct PrivateKeyOptions {
    /// FILE.
    pub(crate) file: Option<String>,
    /// DECRYPTION BY PASSWORD.
    pub(crate) decryption: Option<String>,
    /// ENCRYPTION BY PASSWORD.
    pub(crate) encryption: Option<String>,
}

/// A statement about the master key of the current database; passwords are as written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MasterKeyStatement {
    /// `CREATE MASTER KEY ENCRYPTION BY PASSWORD`
    Create(String),
    /// `DROP MASTER KEY`
    Drop,
    /// `OPEN MASTER KEY DECRYPTION BY PASSWORD`
    Open(String),
    /// `CLOSE MASTER KEY`
    Close,
    /// `ALTER MASTER KEY [FORCE] REGENERATE WITH ENCRYPTION BY PASSWORD`
    Regenerate {
        /// The new password.
        password: String,
        /// FORCE.
        force: bool,
    },
    /// `ALTER MASTER KEY {ADD | DROP} ENCRYPTION BY ..`
    Protect {
        /// ADD rather than DROP.
        add: bool,
        /// The password; `None` is SERVICE MASTER KEY.
        password: Option<String>,
    },
    /// `BACKUP MASTER KEY TO FILE ..`
    Backup {
        /// The file.
        file: String,
        /// ENCRYPTION BY PASSWORD.
        password: String,
    },
    /// `RESTORE MASTER KEY FROM FILE ..`
    Restore {
        /// The file.
        file: String,
        /// DECRYPTION BY PASSWORD.
        decryption: String,
        /// ENCRYPTION BY PASSWORD.
        encryption: String,
        /// FORCE.
        force: bool,
    },
}

/// A statement about a symmetric key; passwords are as written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SymmetricKeyStatement {
    /// `CREATE SYMMETRIC KEY`
    Create {
        /// Its name.
        name: Ident,
        /// AUTHORIZATION.
        owner: Option<Ident>,
        /// Bits of `ALGORITHM = AES_n`.
        bits: usize,
        /// KEY_SOURCE.
        source: Option<String>,
        /// IDENTITY_VALUE.
        identity: Option<String>,
        /// ENCRYPTION BY; one or more.
        protectors: Vec<KeyProtector>,
    },
    /// `DROP SYMMETRIC KEY`
    Drop(Ident),
    /// `OPEN SYMMETRIC KEY .. DECRYPTION BY`
    Open {
        /// The key.
        name: Ident,
        /// What opens it.
        by: KeyProtector,
    },
    /// `CLOSE SYMMETRIC KEY`; `CLOSE ALL SYMMETRIC KEYS` without a name.
    Close(Option<Ident>),
}

/// What encrypts or decrypts a symmetric key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum KeyProtector {
    /// `PASSWORD = 'x'`
    Password(String),
    /// `CERTIFICATE c [WITH PASSWORD = 'x']`
    Certificate(Ident, Option<String>),
    /// `SYMMETRIC KEY k`
    Key(Ident),
}

/// CREATE LOGIN and ALTER LOGIN. Omitted options are `None`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LoginDefinition {
    /// The login.
    pub(crate) name: Ident,
    /// PASSWORD as a string; a hashed one is not kept.
    pub(crate) password: Option<String>,
    /// FROM WINDOWS, CERTIFICATE or ASYMMETRIC KEY.
    pub(crate) source: Option<PrincipalSource>,
    /// DEFAULT_DATABASE.
    pub(crate) default_database: Option<Ident>,
    /// `ENABLE` or `DISABLE`, in ALTER LOGIN.
    pub(crate) enable: Option<bool>,
    /// NAME: the new name, in ALTER LOGIN.
    pub(crate) new_name: Option<Ident>,
}

/// What a login or user is based on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PrincipalSource {
    /// `WINDOWS`
    Windows,
    /// `EXTERNAL PROVIDER`
    External,
    /// `CERTIFICATE name`
    Certificate(Ident),
    /// `ASYMMETRIC KEY name`
    AsymmetricKey(Ident),
    /// `LOGIN name`
    Login(Ident),
    /// `WITHOUT LOGIN`
    WithoutLogin,
}

/// CREATE USER and ALTER USER. Omitted options are `None`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UserDefinition {
    /// The user.
    pub(crate) name: Ident,
    /// What it is based on.
    pub(crate) source: Option<PrincipalSource>,
    /// DEFAULT_SCHEMA.
    pub(crate) default_schema: Option<Ident>,
    /// PASSWORD.
    pub(crate) password: Option<String>,
    /// OLD_PASSWORD.
    pub(crate) old_password: Option<String>,
    /// NAME: the new name, in ALTER USER.
    pub(crate) new_name: Option<Ident>,
}

/// What ALTER ROLE does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RoleAction {
    /// `ADD MEMBER`
    AddMember(Ident),
    /// `DROP MEMBER`
    DropMember(Ident),
    /// `WITH NAME =`
    Rename(Ident),
}

/// GRANT, DENY or REVOKE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PermissionStatement {
    /// Which.
    pub(crate) action: PermissionAction,
    /// The permissions; one or more.
    pub(crate) permissions: Vec<Permission>,
    /// ON; absent for permissions on the database or server.
    pub(crate) securable: Option<Securable>,
    /// TO or FROM; one or more. `public` is an ordinary name here.
    pub(crate) principals: Vec<Ident>,
    /// WITH GRANT OPTION, or GRANT OPTION FOR of REVOKE.
    pub(crate) grant_option: bool,
    /// CASCADE.
    pub(crate) cascade: bool,
    /// AS principal.
    pub(crate) grantor: Option<Ident>,
}

/// What is done with a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PermissionAction {
    /// `GRANT`
    Grant,
    /// `DENY`
    Deny,
    /// `REVOKE`
    Revoke,
}

/// One permission.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Permission {
    /// Its words in upper case, e.g. `VIEW DEFINITION`.
    pub(crate) name: String,
    /// Columns it is limited to; empty means none were written.
    pub(crate) columns: Vec<Ident>,
}

/// What a permission is on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Securable {
    /// The class before `::` in upper case, e.g. `SERVICE`, `MESSAGE TYPE`; OBJECT when absent.
    pub(crate) class: Option<String>,
    /// Its name.
    pub(crate) name: ObjectName,
}

/// EXECUTE AS of a module or of a queue's activation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ExecuteAs {
    /// `CALLER`, in modules only.
    Caller,
    /// `SELF`
    SelfUser,
    /// `OWNER`
    Owner,
    /// `'user'`
    User(String),
}

/// EXECUTE AS as a statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ExecuteAsStatement {
    /// The principal to impersonate.
    pub(crate) principal: ImpersonatedPrincipal,
    /// WITH NO REVERT.
    pub(crate) no_revert: bool,
}

/// The principal that EXECUTE AS impersonates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ImpersonatedPrincipal {
    /// `CALLER`
    Caller,
    /// `LOGIN = 'name'`
    Login(TextOrVariable),
    /// `USER = 'name'`
    User(TextOrVariable),
}
