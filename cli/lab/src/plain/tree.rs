//! The files of a node of plain processes, in a directory that its programs get as `RHAPSODY_ROOT`.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, bail};

use crate::files::{make_dir, make_dir_with_mode, replace, replace_symlink};
use crate::paths::Dir;
use crate::state::State;
use crate::{disk, etc, programs};

const OCF_ROOT: &str = "usr/lib/ocf";
const HOME: &str = "root";
const DIRECTORIES: [&str; 7] =
    ["etc/rhapsody", "etc/corosync", "run/rhapsody", "var/lib", "var/log/rhapsody", "srv", HOME];

/// The machine's path to the file that a node has as `path`.
pub fn path(state: &State, node: &str, path: &str) -> PathBuf {
    root(state, node).join(path.trim_start_matches('/'))
}

fn root(state: &State, node: &str) -> PathBuf {
    state.disks.join(node)
}

/// Keeps other users out of the directory of a lab's disks. The nodes run programs from there, and it is below
/// /var/tmp, where anybody could have made its parent.
pub(super) fn protect(disks: &Path) -> Result<()> {
    for directory in disks.ancestors().take(2) {
        if directory.symlink_metadata()?.uid() != rustix::process::geteuid().as_raw() {
            bail!("{} belongs to another user; have it removed", directory.display());
        }
    }
    make_dir_with_mode(disks, 0o700)
}

/// Prepares a node's files for a boot. Its /run begins empty, and the rest is kept.
pub(super) fn prepare(dir: &Dir, state: &State, node: &str) -> Result<()> {
    let root = root(state, node);
    let is_first_boot = !root.exists();
    disk::remove(&root.join("run"))?;
    for directory in DIRECTORIES {
        make_dir(&root.join(directory))?;
    }
    replace_symlink(&dir.shared(), &root.join("run/rhapsody-lab"))?;
    if !is_first_boot {
        return Ok(());
    }
    replace(&root.join("etc/hostname"), &format!("{node}\n"))?;
    let settings = format!("addresses = [\"{}\"]\n{}", state.node(node)?.address, etc::setup_settings(state));
    replace(&root.join("etc/rhapsody/pcsd.toml"), &settings)?;
    // This directory hides the machine's agents, which would act on the machine.
    let agents = root.join(OCF_ROOT).join("resource.d/lab");
    make_dir(&agents)?;
    match programs::find(&state.program, "rhapsody-agent") {
        Some(program) => replace_symlink(&program, &agents.join("WebServer")),
        None => Ok(()),
    }
}

/// Makes a command use a node's files, and start among them.
pub fn apply(command: &mut Command, state: &State, node: &str) {
    let root = root(state, node);
    let tools = path(state, node, programs::TOOLS_DIR);
    let search_path = programs::search_path_with(state, &tools.to_string_lossy());
    command.env("RHAPSODY_ROOT", &root).env("OCF_ROOT", root.join(OCF_ROOT));
    command.env("HOME", root.join(HOME)).env("PATH", search_path).current_dir(&root);
}
