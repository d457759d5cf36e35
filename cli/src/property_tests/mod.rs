//! Properties that hold for every command. The tests run many commands in this process, on a CIB in memory.

mod cluster_file;
mod dry_runs;
mod keeps;
mod random;
mod round_trip;

use crate::agents_dir::RecordedAgents;
use crate::commands::batch;
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::target::Target;
use crate::target_file::FileTarget;
use rhapsody_cib::Cib;

/// A CIB that contains every kind of object.
const RICH: &str = include_str!("rich.xml");

/// Runs commands on a CIB that is never written.
struct Runner {
    context: Context,
}

impl Runner {
    fn new(cib: Cib) -> Runner {
        let agents = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/agents");
        let mut context = Context::new(Options::default());
        // Commands behave as they do on a file.
        context.options.set("-f", Some("cib.xml"));
        let agents = Box::new(RecordedAgents::open(agents.into()));
        context.target = Some(Target::File(Box::new(FileTarget::in_memory(cib, agents))));
        Runner { context }
    }

    fn rich() -> Runner {
        Runner::new(Cib::parse(RICH).unwrap())
    }

    /// Runs a command and returns its output. A failure is printed on stderr.
    fn run(&mut self, words: &[String]) -> Result<String, ()> {
        let before = self.cib().clone();
        let result = batch::command(&mut self.context, words.to_vec());
        // Each command is a batch of its own: one that leaves the CIB invalid is not committed.
        let is_valid = self.context.verify_held().is_ok();
        let printed = self.context.take_out();
        if !is_valid {
            *self = Runner::new(before);
        }
        let result = result.and(if is_valid { Ok(()) } else { Err(Failure::Reported) });
        match result {
            Ok(()) => Ok(printed),
            Err(failure) => {
                failure.report();
                Err(())
            }
        }
    }

    /// Runs a command line that has no quotes.
    fn line(&mut self, line: &str) -> Result<String, ()> {
        self.run(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    /// Runs `apply --force` on a file with this text, and returns the plan's commands.
    fn apply(&mut self, text: &str) -> Result<Vec<String>, Failure> {
        let wanted = rhapsody_ops::plan::Wanted::parse(text).map_err(Failure::Message)?;
        crate::commands::plan::apply_to_copy(&mut self.context, &wanted, "".as_ref(), true)
    }

    fn cib(&self) -> &Cib {
        let (_, current) = self.context.held().expect("the CIB is in memory");
        current
    }

    fn text(&self) -> String {
        self.cib().to_xml()
    }
}

/// Validates the CIB's schema with Pacemaker's `crm_verify`. Returns `None` if that is not installed.
fn crm_verify(cib: &Cib) -> Option<Result<(), String>> {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("cib.xml");
    std::fs::write(&file, cib.to_xml()).unwrap();
    let out = std::process::Command::new("crm_verify").arg("-V").arg("-x").arg(&file).output();
    let stderr = String::from_utf8_lossy(&out.ok()?.stderr).into_owned();
    // Its other messages concern the meaning of the configuration, not its schema.
    let bad = stderr.contains("schema validation")
        || stderr.contains("validity error")
        || stderr.contains("parser error");
    Some(if bad { Err(stderr) } else { Ok(()) })
}
