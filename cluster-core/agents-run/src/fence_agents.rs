//! Decides which programs may be run as fence agents, and which agents `rhapsody-agent` provides.

use crate::programs::{is_program, plain_name};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The fence agents in `rhapsody-agent`.
pub(crate) const BUILT_IN: &[&str] = &["fence_rhapsody_lab", "fence_sbd", "fence_watchdog"];
/// Built-in fence agents under their cluster-glue names. They work, but are not listed.
const BUILT_IN_GLUE_NAMES: &[&str] =
    &["external/ipmi", "external/sbd", "external/stonith-helper", "meatware"];
const GLUE_PLUGIN_DIRECTORIES: [&str; 2] = ["/usr/lib/stonith/plugins", "/usr/lib64/stonith/plugins"];
/// The write permissions of group and others.
const NON_OWNER_WRITE_BITS: u32 = 0o022;

/// Whether a program may be run as a fence agent. Fence agents share their directory with other system programs, and
/// run as root for any user who may configure one. So the name must begin with `fence_`, and the file must be
/// writable only by root or this process's user.
pub fn is_fence_agent(path: &Path) -> bool {
    let has_prefix = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"fence_"));
    has_prefix && !lacks_sbd(path) && is_program(path) && is_write_protected(path)
}

/// Distributions ship these two agents without the sbd program that they need. The built-in agents are used then.
fn lacks_sbd(agent: &Path) -> bool {
    let needs_sbd = agent.ends_with("fence_sbd") || agent.ends_with("fence_watchdog");
    needs_sbd && !is_program(&agent.with_file_name("sbd"))
}

/// Whether only root or this process's user can write the file.
fn is_write_protected(path: &Path) -> bool {
    let Ok(file) = std::fs::metadata(path) else { return false };
    let is_owner_trusted = file.uid() == 0 || file.uid() == rustix::process::geteuid().as_raw();
    is_owner_trusted && file.mode() & NON_OWNER_WRITE_BITS == 0
}

/// Whether `rhapsody-agent` provides this fence agent: built in, or by running an installed plugin of cluster-glue.
pub fn is_own(fence_agent: &str) -> bool {
    BUILT_IN.contains(&fence_agent)
        || BUILT_IN_GLUE_NAMES.contains(&fence_agent)
        || GLUE_PLUGIN_DIRECTORIES.iter().any(|directory| is_glue_plugin(Path::new(directory), fence_agent))
}

/// A plugin is either a script, named `external/NAME`, or a shared library.
fn is_glue_plugin(directory: &Path, name: &str) -> bool {
    match name.strip_prefix("external/") {
        Some(script) => plain_name(script).is_some() && is_program(&directory.join(name)),
        None => plain_name(name).is_some() && directory.join(format!("stonith2/{name}.so")).is_file(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plugins_of_cluster_glue_are_found_in_their_directory() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        for file in ["external/ssh", "stonith2/null.so", "other"] {
            rhapsody_host::files::write_volatile(&directory.join(file), b"", 0o755).unwrap();
        }
        assert!(is_glue_plugin(directory, "external/ssh"));
        assert!(is_glue_plugin(directory, "null"));
        assert!(!is_glue_plugin(directory, "ssh"));
        assert!(!is_glue_plugin(directory, "external/../other"));
    }
}
