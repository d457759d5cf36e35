//! A CIB file as a target. Operations run in this process, and the file is replaced when they succeed.

use crate::agents_cache::CachedAgents;
use crate::agents_dir::RecordedAgents;
use crate::failure::Failure;
use crate::settings;
use crate::target::Response;
use rhapsody_agents_catalog::Agents;
use rhapsody_agents_run::Installed;
use rhapsody_cib::Cib;
use rhapsody_host::text_file::{self, Lock};
use rhapsody_ops::Env;
use rhapsody_ops::batch::{Batch, Invalid};
use rhapsody_ops::plan::{self, Plan, Wanted};
use rhapsody_ops::work::NodeNames;
use serde_json::Value;
use std::cell::OnceCell;
use std::fs;
use std::path::{Path, PathBuf};

pub struct FileTarget {
    path: PathBuf,
    cib: Cib,
    /// The file's text when it was last read or written, or `None` if it did not exist.
    last_text: Option<String>,
    agents: Box<dyn Agents>,
    /// The changes that are held in memory; see [`crate::hold`].
    pub(crate) batch: Option<Batch>,
    /// Whether this is a copy of the live CIB.
    live: bool,
    /// The nodes of corosync.conf, read once for all commands of a batch.
    nodes: OnceCell<Vec<NodeNames>>,
}

/// The content of a new file. Every Pacemaker since 2.0 supports its schema.
const NEW_CIB: &str = r#"<cib admin_epoch="0" epoch="1" num_updates="0" validate-with="pacemaker-3.1">
  <configuration>
    <crm_config/>
    <nodes/>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"#;

fn parent_exists(path: &Path) -> bool {
    let directory = path.parent().filter(|directory| !directory.as_os_str().is_empty());
    path.file_name().is_some() && directory.is_none_or(Path::is_dir)
}

impl FileTarget {
    pub fn open(path: &str) -> Result<Self, Failure> {
        let path = PathBuf::from(path);
        let shown = path.display().to_string();
        let last_text = match text_file::read(&path) {
            Ok(text) => Some(text),
            // A missing file is created by the first change.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound && parent_exists(&path) => {
                eprintln!("The CIB file '{shown}' does not exist, starting with an empty CIB");
                None
            }
            Err(error) => return Err(unreadable(&path, &error)),
        };
        let cib = parse(&path, last_text.as_deref())?;
        Ok(FileTarget {
            path,
            cib,
            last_text,
            agents: agents(),
            batch: None,
            live: false,
            nodes: OnceCell::new(),
        })
    }

    /// A copy of the live CIB, which is never written to a file.
    pub fn copy_of_live(text: &str) -> Result<Self, Failure> {
        let cib = Cib::parse(text)
            .map_err(|error| Failure::Message(format!("unable to parse the live CIB: {error}")))?;
        let batch = Some(Batch::new(&cib));
        Ok(FileTarget {
            path: PathBuf::new(),
            cib,
            last_text: None,
            agents: agents(),
            batch,
            live: true,
            nodes: OnceCell::new(),
        })
    }

    /// A target for commands that only display `cib`.
    pub fn read_only(cib: Cib) -> Self {
        FileTarget {
            path: PathBuf::new(),
            cib,
            last_text: None,
            agents: agents(),
            batch: None,
            live: false,
            nodes: OnceCell::new(),
        }
    }

    /// A target whose changes are never written.
    #[cfg(test)]
    pub fn in_memory(cib: Cib, agents: Box<dyn Agents>) -> Self {
        let batch = Some(Batch::new(&cib));
        FileTarget {
            path: PathBuf::new(),
            cib,
            last_text: None,
            agents,
            batch,
            live: false,
            nodes: OnceCell::new(),
        }
    }

    /// Holds all later changes in memory.
    pub fn hold(&mut self) {
        self.batch.get_or_insert_with(|| Batch::new(&self.cib));
    }

    /// Validates the changes that are held in memory.
    pub fn verify(&self) -> Result<(), Invalid> {
        self.batch.as_ref().map_or(Ok(()), |batch| batch.verify(&self.cib, &self.env()))
    }

    /// Makes the CIB match `wanted`, in memory.
    pub fn plan(&mut self, wanted: &Wanted, options: &plan::Options<'_>) -> Plan {
        let nodes = self.nodes.get_or_init(nodes).clone();
        let env = Env { agents: &*self.agents, now: now(), live: self.live, nodes };
        let batch = self.batch.get_or_insert_with(|| Batch::new(&self.cib));
        plan::run(wanted, batch, &mut self.cib, &env, options)
    }

    /// Returns the agents, the time and the nodes that operations need besides the CIB.
    pub fn env(&self) -> Env<'_> {
        Env {
            agents: &*self.agents,
            now: now(),
            live: self.live,
            nodes: self.nodes.get_or_init(nodes).clone(),
        }
    }

    pub fn cib(&self) -> &Cib {
        &self.cib
    }

    pub fn is_copy_of_live(&self) -> bool {
        self.live
    }

    /// A target with an empty CIB, for requests about agents.
    pub fn without_cib() -> Self {
        Self::read_only(Cib::empty())
    }

    /// Runs an operation, and writes the file if the CIB has changed and the changes are not held in memory.
    pub fn run_command(&mut self, name: &str, params: Value) -> Result<Response, Failure> {
        let env = Env {
            agents: &*self.agents,
            now: now(),
            live: self.live,
            nodes: self.nodes.get_or_init(nodes).clone(),
        };
        let mut outcome = match &mut self.batch {
            Some(batch) => batch.run(name, params.clone(), &mut self.cib, &env),
            None => rhapsody_ops::run(name, params.clone(), &mut self.cib, &env),
        };
        if outcome.changed && self.batch.is_none() {
            let _lock = Lock::of(&self.path);
            if let Some(current) = self.text_if_changed()? {
                // Another process has changed the file. As on a live cluster, run the operation again on the new CIB.
                self.cib = parse(&self.path, Some(&current))?;
                self.last_text = Some(current);
                outcome = rhapsody_ops::run(name, params, &mut self.cib, &env);
            }
            if outcome.changed {
                let text = self.cib.to_xml();
                self.replace_file(&text)?;
                self.last_text = Some(text);
            }
        }
        Ok(Response { succeeded: outcome.done, reports: outcome.reports, result: outcome.result })
    }

    /// Replaces the whole file. On any error the old content remains.
    pub fn write(&self, text: &str) -> Result<(), Failure> {
        let _lock = Lock::of(&self.path);
        if self.text_if_changed()?.is_some() {
            let shown = self.path.display();
            let text = format!(
                "the CIB file '{shown}' was changed concurrently, nothing was written: \
                                try again"
            );
            return Err(Failure::Message(text));
        }
        self.replace_file(text)
    }

    /// Returns the file's text if it has changed since it was read. Anything but a regular file, such as a pipe, counts
    /// as unchanged.
    fn text_if_changed(&self) -> Result<Option<String>, Failure> {
        match fs::metadata(&self.path) {
            Ok(file) if file.is_file() => {}
            _ => return Ok(None),
        }
        let current = text_file::read(&self.path).map_err(|error| unreadable(&self.path, &error))?;
        Ok(Some(current).filter(|current| Some(current) != self.last_text.as_ref()))
    }

    fn replace_file(&self, text: &str) -> Result<(), Failure> {
        text_file::replace(&self.path, text).map_err(|error| {
            Failure::Message(format!("unable to write the CIB file '{}': {error}", self.path.display()))
        })
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Message(format!("unable to read the CIB file '{}': {error}", path.display()))
}

/// Parses `text`, or returns a new CIB if there is none.
fn parse(path: &Path, text: Option<&str>) -> Result<Cib, Failure> {
    Cib::parse(text.unwrap_or(NEW_CIB)).map_err(|error| {
        Failure::Message(format!("unable to parse the CIB file '{}': {error}", path.display()))
    })
}

/// Returns this machine's agents, or the recorded ones of `RHAPSODY_AGENTS_DIR`.
pub fn agents() -> Box<dyn Agents> {
    match settings::agents_dir() {
        Some(directory) => Box::new(RecordedAgents::open(directory)),
        None => Box::new(CachedAgents::new(Installed::system())),
    }
}

/// Seconds since 1970.
pub fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}

/// Returns the nodes of the local corosync.conf, if there is one. Their names and addresses count as already in use.
fn nodes() -> Vec<NodeNames> {
    let Ok(Some(conf)) = crate::target_conf::of_this_host() else { return Vec::new() };
    let names = |node: &rhapsody_conf::Section| NodeNames {
        name: node.get("name").or(node.get("ring0_addr")).unwrap_or_default().to_owned(),
        addresses: node
            .pairs()
            .filter(|(key, _)| key.starts_with("ring") && key.ends_with("_addr"))
            .map(|(_, address)| address.to_owned())
            .collect(),
    };
    conf.root()
        .sections("nodelist")
        .flat_map(|list| list.sections("node").map(names).collect::<Vec<_>>())
        .collect()
}
