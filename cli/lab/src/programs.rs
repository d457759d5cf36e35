//! Programs that the lab calls: its own binary again, the cluster's daemons, the system's tools.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::state::State;

/// Finds the program that calls [`crate::main`]. The lab runs it again for each node's PID 1, the supervisor and
/// probes.
pub fn current() -> Result<PathBuf> {
    let exe = std::env::current_exe().context("cannot find my own program")?;
    let named = |p: &Path, n: &str| p.file_name() == Some(OsStr::new(n));
    if named(&exe, "rhapsody") || named(&exe, "lab") {
        return Ok(exe);
    }
    if let Some(dir) = std::env::var_os("RHAPSODY_BIN_DIR") {
        return Ok(PathBuf::from(dir).join("rhapsody"));
    }
    // A test executable lies in target/debug/deps.
    let directories = exe.parent().into_iter().chain(exe.parent().and_then(Path::parent));
    for dir in directories {
        for name in ["rhapsody", "examples/lab"] {
            let path = dir.join(name);
            if path.is_file() {
                return Ok(path);
            }
        }
    }
    bail!(
        "the program `rhapsody` is not beside {}; build it, or say where it is with RHAPSODY_BIN_DIR",
        exe.display()
    )
}

/// Returns the directory of Rhapsody's programs. A cargo example is one level below it.
pub fn directory(lab_program: &Path) -> Option<&Path> {
    lab_program.parent().and_then(|dir| if dir.ends_with("examples") { dir.parent() } else { Some(dir) })
}

/// Finds one of Rhapsody's programs, next to `lab_program` or else where packages install it.
pub fn find(lab_program: &Path, name: &str) -> Option<PathBuf> {
    let dirs = [
        directory(lab_program),
        Some(Path::new("/usr/sbin")),
        Some(Path::new("/usr/local/sbin")),
        Some(Path::new("/usr/lib/rhapsody")),
    ];
    dirs.into_iter().flatten().map(|d| d.join(name)).find(|p| p.is_file())
}

/// Checks that the required system tools are installed, before anything is created.
pub fn check_tools() -> Result<()> {
    for (tool, package) in [("ip", "iproute2"), ("nsenter", "util-linux"), ("setsid", "util-linux")] {
        if !on_path(tool) {
            bail!("the program {tool} is missing; install {package}");
        }
    }
    Ok(())
}

pub fn check_nft() -> Result<()> {
    if !on_path("nft") {
        bail!("partitions and pauses need the program nft; install nftables");
    }
    Ok(())
}

/// Returns the `PATH` for the lab: Rhapsody's programs, its low-level tools such as `crm_mon`, and then the system's
/// directories. A bare lab omits the tools. A systemd node has the programs in the system's directories.
pub fn search_path(state: &State) -> String {
    let mut path = String::new();
    if let Some(dir) = directory(&state.program).and_then(Path::to_str).filter(|_| !state.systemd) {
        path = format!("{dir}:");
    }
    if !state.bare {
        path += "/run/rhapsody/tools:/usr/lib/rhapsody/tools:";
    }
    path + "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
}

fn on_path(name: &str) -> bool {
    let path = std::env::var("PATH").unwrap_or_default();
    path.split(':').chain(["/usr/sbin", "/sbin"]).any(|d| Path::new(d).join(name).is_file())
}
