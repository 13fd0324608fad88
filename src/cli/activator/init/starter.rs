//! The first handler or HTTP receiver that `activator init --language` writes. Pure.

use std::path::Path;

use super::job_receiver;
use crate::cli::exit::CliError;

const PROJECT: &str = include_str!("../../../../samples/csharp/Handler.csproj");

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Language {
    /// Python 3, run with python3
    Python,
    /// Node.js 18 or later
    Node,
    /// C#, built with the .NET SDK 6 or later; a receiver of jobs needs 10, and uses the package SsBroker
    Csharp,
    /// POSIX shell; only for a feed-mode handler
    Shell,
}

/// A small program. Its paths are relative to the folder of the configuration.
pub(super) struct Starter {
    /// The path and text of each file.
    pub(super) files: Vec<(String, &'static str)>,
    /// The folder of a .NET project, which has to be built first.
    project: Option<String>,
    /// Whether that project refers to the package SsBroker.
    uses_package: bool,
    pub(super) interpreter: &'static str,
    /// The file that the interpreter runs.
    pub(super) entry: String,
}

impl Starter {
    /// A feed-mode handler, which replies if it gets a message type as its argument.
    pub(super) fn handler(language: Language, app: &str) -> Self {
        let text = match language {
            Language::Python => include_str!("../../../../samples/python/handler.py"),
            Language::Node => include_str!("../../../../samples/node/handler.mjs"),
            Language::Csharp => include_str!("../../../../samples/csharp/Handler.cs"),
            Language::Shell => include_str!("../../../../samples/shell/handler.sh"),
        };
        Self::new(language, app, "Handler", text)
    }

    /// An HTTP endpoint, whose arguments are its URL and the file of its secret.
    pub(super) fn receiver(language: Language, app: &str, url: &str) -> Result<Self, CliError> {
        let text = match language {
            Language::Python => include_str!("receivers/receiver.py"),
            Language::Node => include_str!("receivers/receiver.mjs"),
            Language::Csharp => include_str!("receivers/Receiver.cs"),
            Language::Shell => {
                return Err(CliError::usage("an HTTP receiver needs --language python, node or csharp"));
            }
        };
        let is_local = |url: hyper::Uri| {
            url.scheme_str() == Some("http") && matches!(url.host(), Some("127.0.0.1" | "localhost"))
        };
        if !url.parse().is_ok_and(is_local) {
            return Err(CliError::usage(
                "the receiver of --language listens on this machine, so --url must begin with http://127.0.0.1 or \
                 http://localhost",
            ));
        }
        Ok(Self::new(language, app, "Receiver", text))
    }

    /// The C# receiver of jobs. It has the file names and the arguments of the plain one.
    pub(super) fn job_receiver(app: &str, url: &str) -> Result<Self, CliError> {
        let mut starter = Self::receiver(Language::Csharp, app, url)?;
        for (path, text) in &mut starter.files {
            *text = if path.ends_with(".csproj") { job_receiver::PROJECT } else { job_receiver::PROGRAM };
        }
        Ok(Self { uses_package: true, ..starter })
    }

    fn new(language: Language, app: &str, role: &str, text: &'static str) -> Self {
        let name = format!("{app}-{}", role.to_lowercase());
        let (interpreter, extension) = match language {
            Language::Python => ("python3", "py"),
            Language::Node => ("node", "mjs"),
            Language::Shell => ("sh", "sh"),
            Language::Csharp => {
                let files =
                    vec![(format!("{name}/{role}.cs"), text), (format!("{name}/{role}.csproj"), PROJECT)];
                let entry = format!("{name}/bin/{role}.dll");
                return Self {
                    files,
                    project: Some(name),
                    uses_package: false,
                    interpreter: "dotnet",
                    entry,
                };
            }
        };
        let entry = format!("{name}.{extension}");
        Self { files: vec![(entry.clone(), text)], project: None, uses_package: false, interpreter, entry }
    }

    /// The command that builds it, if it needs one. `word` turns a path into a word for the shell.
    pub(super) fn build_command(&self, word: impl Fn(&Path) -> String) -> Option<String> {
        let project = Path::new(self.project.as_ref()?);
        let source = if self.uses_package { format!(" --source {}", word(project)) } else { String::new() };
        Some(format!("dotnet build {} --output {}{source}", word(project), word(&project.join("bin"))))
    }

    /// What the user has to do before that command.
    pub(super) fn before_build(&self, word: impl Fn(&Path) -> String) -> Option<String> {
        let project = self.project.as_ref().filter(|_| self.uses_package)?;
        Some(job_receiver::package_step(&word(Path::new(project))))
    }

    /// The first message, unless the program takes any text.
    pub(super) fn first_message(&self) -> Option<&'static str> {
        self.uses_package.then_some(job_receiver::FIRST_JOB)
    }
}
