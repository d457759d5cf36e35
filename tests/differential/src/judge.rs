//! Runs one version of `crm_simulate`, and caches its results by input.

use crate::Result;
use crate::cib::Cib;
use crate::decision::Decision;
use rhapsody_cib::digest::md5_hex;
use rhapsody_xml::Document;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// One installed version of `crm_simulate`, which serves as a reference.
pub struct Judge {
    program: PathBuf,
    /// The first line of `--version`.
    pub version: String,
    /// The directory of its transition graphs, each named after the digest of its CIB.
    cache: PathBuf,
}

impl Judge {
    /// Reads the version of `program`, and creates its cache below `directory`.
    pub fn open(program: &Path, directory: &Path) -> Result<Judge> {
        let output = Command::new(program).arg("--version").output();
        let output = output.map_err(|error| format!("cannot run {}: {error}", program.display()))?;
        let text = String::from_utf8_lossy(&output.stdout);
        let version =
            text.lines().next().ok_or(format!("{} prints no version", program.display()))?.to_owned();
        let cache = directory.join(version.replace([' ', '/'], "-"));
        fs::create_dir_all(&cache).map_err(|error| format!("cannot create {}: {error}", cache.display()))?;
        Ok(Judge { program: program.to_owned(), version, cache })
    }

    /// Returns the judge's transition for this CIB, or `None` if the judge crashes.
    pub fn decide(&self, cib: &Cib) -> Result<Option<Decision>> {
        // Validation would take two thirds of the time.
        let mut doc = cib.doc.clone();
        doc.set_attr(doc.root(), "validate-with", "none");
        let input = doc.compact(doc.root());
        let graph_file = self.cache.join(md5_hex(input.as_bytes()));
        if !graph_file.exists() && !self.simulate(&input, &graph_file)? {
            return Ok(None);
        }
        let graph = Document::from_string(fs::read_to_string(&graph_file)?).ok();
        let decision = graph.as_ref().and_then(Decision::from_graph);
        Ok(Some(decision.ok_or(format!("{} is not a transition graph", graph_file.display()))?))
    }

    /// Runs the judge, and saves its graph as `graph_file`. Returns false if a signal killed it.
    fn simulate(&self, input: &str, graph_file: &Path) -> Result<bool> {
        // The graph gets its final name only when it is complete.
        let [cib, graph] =
            ["cib", "graph"].map(|kind| graph_file.with_extension(format!("{}.{kind}", std::process::id())));
        fs::write(&cib, input)?;
        let mut command = Command::new(&self.program);
        command.arg("--quiet").arg("--xml-file").arg(&cib).arg("--save-graph").arg(&graph);
        let output = command.env("CIB_shadow_dir", &self.cache).output()?;
        if output.status.code().is_some_and(|code| code != 0) {
            let reason = String::from_utf8_lossy(&output.stderr);
            return Err(format!("{} fails on {}: {reason}", self.version, cib.display()).into());
        }
        fs::remove_file(cib)?;
        if output.status.success() {
            fs::rename(graph, graph_file)?;
        }
        Ok(output.status.success())
    }
}
