//! Reads a [`Setup`] from the files, and records in /run which one is in force for the next node process.

use super::{Setup, parse};
use crate::log;
use crate::node_process::{authkey, discovery};
use anyhow::{Context, anyhow, bail};
use rhapsody_conf::Conf;
use rhapsody_host::text_file::read_settings;
use rhapsody_host::{Paths, files};
use std::fs;

/// This file exists in /run while the node uses the key that corosync.conf names. Release 0.1.0 does not write it.
const KEY_IS_CONFIGURED: &str = "authkey-is-configured";

/// The identity and the file that the last node process ran with.
struct LastProcess {
    node_name: String,
    corosync_conf: String,
}

impl LastProcess {
    fn read(paths: &Paths) -> Option<LastProcess> {
        Some(LastProcess {
            node_name: fs::read_to_string(paths.node_name()).ok()?,
            corosync_conf: fs::read_to_string(paths.corosync_conf_in_force()).ok()?,
        })
    }
}

impl Setup {
    /// Reads the files. `node_name` is the node's name, if the caller knows it. `in_force` is the corosync.conf that
    /// the node is using, or empty. An unsafe option in that file is tolerated, because refusing it would get the node
    /// fenced.
    pub fn read(paths: &Paths, node_name: Option<&str>, in_force: &str) -> anyhow::Result<Setup> {
        let mut setup = Setup::read_without_key(paths, node_name, in_force)?;
        setup.authkey = authkey::read(paths, &Conf::parse(&setup.text)?)?;
        setup.warn_without_key();
        Ok(setup)
    }

    /// Like [`read`](Self::read), except after a crash or a detach. The new process must then reach its peers at
    /// once, or the node is fenced. So it keeps the node's name, and falls back to the file in force if the one on
    /// disk has become unusable.
    pub fn read_at_start(paths: &Paths, node_name: Option<&str>) -> anyhow::Result<Setup> {
        let Some(last) = LastProcess::read(paths).filter(|_| paths.corosync_conf().exists()) else {
            return Setup::read(paths, node_name, "");
        };
        let in_force = &last.corosync_conf;
        let name = node_name.unwrap_or(&last.node_name);
        let mut setup = match Setup::read_without_key(paths, Some(name), in_force) {
            Ok(setup) => setup,
            // The file is valid, but it may no longer have the node's last name.
            Err(_) if is_file_usable(paths, in_force) => Setup::read_without_key(paths, node_name, in_force)?,
            Err(error) => {
                let setup = parse(in_force)?.identify(Some(&last.node_name))?;
                log::error(format!("{error:#}; the corosync.conf that was in force stays so"));
                setup
            }
        };
        setup.read_key_of_last_process(paths)?;
        setup.warn_without_key();
        Ok(setup)
    }

    /// Records the node's name, key and file in /run for the next node process. Without them, it reads the files as
    /// at any start.
    pub fn record_in_force(&self, paths: &Paths) {
        let _ = files::write_volatile(&paths.node_name(), self.name.as_bytes(), 0o644);
        let marker = paths.run().join(KEY_IS_CONFIGURED);
        let _ = if self.has_former_key { fs::remove_file(marker) } else { fs::write(marker, "") };
        if self.networks.is_empty() {
            let _ = files::write_volatile(&paths.corosync_conf_in_force(), self.text.as_bytes(), 0o600);
        }
    }

    fn read_without_key(paths: &Paths, node_name: Option<&str>, in_force: &str) -> anyhow::Result<Setup> {
        let path = paths.corosync_conf();
        let text = read_settings(&path).map_err(|error| match error.kind() {
            std::io::ErrorKind::NotFound => anyhow!(
                "there is no cluster on this node ({} does not exist); to make one: \
                 rhapsody cluster setup NAME NODE...",
                path.display()
            ),
            _ => anyhow!("cannot read {}: {error}", path.display()),
        })?;
        Setup::from_text(paths, &text, node_name, in_force).with_context(|| path.display().to_string())
    }

    /// Checks and parses a corosync.conf, and identifies this node in it.
    fn from_text(
        paths: &Paths,
        text: &str,
        node_name: Option<&str>,
        in_force: &str,
    ) -> anyhow::Result<Setup> {
        let conf = Conf::parse(text)?;
        refuse_unsafe(&conf, in_force)?;
        let setup = if discovery::is_needed(paths, &conf) {
            discovery::initial_setup(paths, &conf, node_name)?
        } else {
            parse(text)?.identify(node_name)?
        };
        log_problems(&conf);
        Ok(setup)
    }

    /// Reads the key that the peers expect from this node. Without [`KEY_IS_CONFIGURED`], that is the one that release
    /// 0.1.0 would use, as long as it can be read.
    fn read_key_of_last_process(&mut self, paths: &Paths) -> anyhow::Result<()> {
        let conf = Conf::parse(&self.text)?;
        let configured = authkey::read(paths, &conf);
        if paths.run().join(KEY_IS_CONFIGURED).exists() {
            self.authkey = configured?;
        } else {
            let configured = configured.ok();
            self.authkey =
                authkey::read_as_0_1_0(paths, &conf).or_else(|error| configured.clone().ok_or(error))?;
            self.has_former_key = configured.as_ref() != Some(&self.authkey);
        }
        Ok(())
    }

    fn warn_without_key(&self) {
        if self.authkey == authkey::NO_KEY {
            log::warning("there is no authkey: links are not protected");
        }
    }
}

/// Whether the corosync.conf on disk has no errors, and no unsafe option that the one in force lacks.
fn is_file_usable(paths: &Paths, in_force: &str) -> bool {
    read_settings(paths.corosync_conf()).is_ok_and(|text| {
        parse(&text).is_ok() && Conf::parse(&text).is_ok_and(|conf| refuse_unsafe(&conf, in_force).is_ok())
    })
}

fn refuse_unsafe(conf: &Conf, in_force: &str) -> anyhow::Result<()> {
    match conf.unsafe_since(&Conf::parse(in_force).unwrap_or_default()) {
        Some(problem) => bail!("{problem}"),
        None => Ok(()),
    }
}

/// Logs the warnings about a file, and the ignored options on lines that have no other warning.
fn log_problems(conf: &Conf) {
    let mut problems = conf.check();
    for ignored in conf.ignored() {
        if problems.iter().all(|problem| problem.line != Some(ignored.line)) {
            problems.push(ignored.problem());
        }
    }
    for problem in problems {
        log::warning(problem.to_string());
    }
}
