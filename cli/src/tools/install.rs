//! `rhapsody tools --install DIR [--program PATH]`: creates a symbolic link to this program for each tool. Other
//! modules ask here whether such links have replaced Pacemaker's tools.

use super::Tool;
use super::exit::{Exit, Outcome, Problem};
use rhapsody_host::Paths;
use std::os::unix::fs::symlink;
use std::path::Path;

/// Whether our tools are installed in place of Pacemaker's, where other programs call them.
pub fn replaces_originals(paths: &Paths) -> bool {
    std::fs::read_link(paths.at("/usr/sbin/crm_mon")).is_ok_and(|target| target.ends_with("rhapsody"))
}

/// Returns whether the original `client` (`pcs` or `crm`) is installed and calls our tools. The original is a regular
/// file, while ours would be a link.
pub fn serves_original(paths: &Paths, client: &str) -> bool {
    replaces_originals(paths)
        && paths.at("/usr/sbin").join(client).symlink_metadata().is_ok_and(|file| file.is_file())
}

/// Links every tool's name in `dir` to `program`, or by default to the running program. A staged installation passes
/// the final path. Correct links are left unchanged.
pub fn run(dir: &Path, program: Option<&Path>, tools: &[(&str, Tool)]) -> Outcome {
    let failed = |what: &str, e: std::io::Error| Problem::new(Exit::CannotCreate, format!("{what}: {e}"));
    let program = match program {
        Some(program) => program.to_owned(),
        None => std::env::current_exe().map_err(|e| failed("cannot find this program", e))?,
    };
    std::fs::create_dir_all(dir).map_err(|e| failed(&dir.display().to_string(), e))?;
    for (name, _) in tools {
        let link = dir.join(name);
        if std::fs::read_link(&link).is_ok_and(|target| target == program) {
            continue;
        }
        // A new link is renamed over the old name, so that an agent always finds one.
        let temporary = dir.join(format!(".{name}.{}", std::process::id()));
        symlink(&program, &temporary).map_err(|e| failed(&temporary.display().to_string(), e))?;
        std::fs::rename(&temporary, &link).map_err(|e| failed(&link.display().to_string(), e))?;
    }
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::TOOLS;
    use std::path::PathBuf;

    fn link_target(dir: &Path, tool: &str) -> PathBuf {
        std::fs::read_link(dir.join(tool)).unwrap()
    }

    #[test]
    fn a_repeated_installation_links_to_the_running_program() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("tools");
        for _ in 0..2 {
            run(&dir, None, TOOLS).unwrap();
        }
        assert_eq!(link_target(&dir, "crm_attribute"), std::env::current_exe().unwrap());
    }

    #[test]
    fn a_dangling_link_is_repaired() {
        let temp = tempfile::tempdir().unwrap();
        symlink("/nonexistent", temp.path().join("crm_node")).unwrap();
        run(temp.path(), None, TOOLS).unwrap();
        assert_eq!(link_target(temp.path(), "crm_node"), std::env::current_exe().unwrap());
    }

    #[test]
    fn a_staged_installation_links_to_the_given_path() {
        let temp = tempfile::tempdir().unwrap();
        let staged = Path::new("/usr/bin/rhapsody");
        run(temp.path(), None, TOOLS).unwrap();
        run(temp.path(), Some(staged), TOOLS).unwrap();
        assert_eq!(link_target(temp.path(), "crm_node"), staged);
    }
}
