//! The error type of all commands.

use crate::client::LiveError;

/// The reason why a command stopped. Only [`Failure::report`] prints it.
#[derive(Debug)]
pub enum Failure {
    /// The arguments are invalid. The problem, if there is one, is printed before the usage.
    Usage { problem: Option<String>, usage: String },
    /// An error message, without the prefix `Error: `.
    Message(String),
    /// The error has already been printed as reports.
    Reported,
    /// Not an error: the command returns its result as an exit code.
    Code(u8),
}

impl Failure {
    pub fn message(text: impl Into<String>) -> Self {
        Failure::Message(text.into())
    }

    /// Prints the failure and returns the exit code.
    pub fn report(self) -> u8 {
        match self {
            Failure::Usage { problem, usage } => {
                if let Some(problem) = problem {
                    eprintln!("Error: {problem}");
                }
                eprint!("\n{usage}");
                1
            }
            Failure::Message(text) => {
                eprintln!("Error: {text}");
                1
            }
            Failure::Reported => 1,
            Failure::Code(code) => code,
        }
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Failure::Message(format!("{error:#}"))
    }
}

impl From<LiveError> for Failure {
    fn from(error: LiveError) -> Self {
        Failure::Message(error.to_string())
    }
}
