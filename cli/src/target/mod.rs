//! The target of a command: a CIB file (`-f`), or a live cluster through pcsd.
//!
//! [`Target::run_command`] behaves the same for both, so a command only has to build its request.

pub mod conf_file;
pub mod file;
pub mod hold;
pub mod live;
pub mod shadow;

use crate::client::Remote;
use crate::failure::Failure;
use crate::options::Options;
use file::FileTarget;
use live::LiveTarget;
use rhapsody_reports::Report;
use serde_json::Value;

/// The outcome of an operation.
pub struct Response {
    /// False when the operation was refused; the reports say why.
    pub succeeded: bool,
    pub reports: Vec<Report>,
    /// The value that the operation returns, as JSON.
    pub result: Value,
}

/// Where operations run.
pub enum Target {
    /// A CIB in this process: the file of `-f`, or a copy in memory.
    File(Box<FileTarget>),
    /// A cluster, through its pcsd.
    Live(LiveTarget),
}

impl Target {
    /// Selects the file of `-f`, or else the live cluster.
    pub fn choose(options: &Options, remote: Option<Remote>) -> Result<Target, Failure> {
        Ok(match options.value("-f") {
            Some(path) => Target::File(Box::new(FileTarget::open(path)?)),
            None => Target::Live(LiveTarget::new(options, remote)?),
        })
    }

    /// An empty CIB that is never written, for requests about this machine's agents.
    pub fn without_cib() -> Target {
        Target::File(Box::new(FileTarget::without_cib()))
    }

    /// Runs an operation of `rhapsody_ops` (or, live, any command of pcsd) by its name.
    pub fn run_command(&mut self, name: &str, params: Value) -> Result<Response, Failure> {
        match self {
            Target::File(file) => file.run_command(name, params),
            Target::Live(live) => live.run_command(name, params),
        }
    }

    pub fn is_file(&self) -> bool {
        matches!(self, Target::File(_))
    }
}
