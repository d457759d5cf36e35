//! Installs Rhapsody in a systemd node: the units, the PAM service, the programs under test, and a login account.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::bounded;
use crate::disk::replace;
use crate::overlay::make_dir;
use crate::power::PASSWORD;
use crate::programs;
use crate::state::State;

/// The directory in which a node sees the programs under test. systemd treats /run/host as provided by the container's
/// host, and leaves it mounted until the end of a shutdown.
pub const PROGRAMS: &str = "/run/host/rhapsody";

const PACKAGED_FILES: [(&str, &str); 5] = [
    (
        "usr/lib/systemd/system/rhapsody-core.service",
        include_str!("../../../packaging/systemd/rhapsody-core.service"),
    ),
    (
        "usr/lib/systemd/system/rhapsody-resources.target",
        include_str!("../../../packaging/systemd/rhapsody-resources.target"),
    ),
    (
        "usr/lib/systemd/system/rhapsody-pcsd.service",
        include_str!("../../../packaging/systemd/rhapsody-pcsd.service"),
    ),
    (
        "usr/lib/systemd/system/rhapsody-witness.service",
        include_str!("../../../packaging/systemd/rhapsody-witness.service"),
    ),
    ("etc/pam.d/rhapsody", include_str!("../../../packaging/pam.d/rhapsody")),
];

const GENERATOR: (&str, &str) = (
    "usr/lib/systemd/system-generators/rhapsody-sbd-generator",
    include_str!("../../../packaging/systemd/rhapsody-sbd-generator"),
);

/// Each program, with the directory in which the packages install it.
const INSTALL_DIRS: [(&str, &str); 4] = [
    ("rhapsody", "/usr/bin"),
    ("rhapsody-pcsd", "/usr/sbin"),
    ("rhapsody-core", "/usr/sbin"),
    ("rhapsody-agent", "/usr/sbin"),
];

/// The agents that are links to `rhapsody-agent`, by directory. Pacemaker can run an agent only if it exists as a file.
const AGENT_LINKS: [(&str, &[&str]); 2] = [
    ("usr/lib/ocf/resource.d/rhapsody", &["ServiceCheck", "NodeCheck", "Hook"]),
    ("usr/lib/rhapsody/alerts", &["webhook", "mail"]),
];

/// Installs the files into the node's root directory `root`.
pub fn files(root: &Path, state: &State) -> Result<()> {
    for (path, text) in PACKAGED_FILES.into_iter().chain([GENERATOR]) {
        let path = root.join(path);
        path.parent().map_or(Ok(()), make_dir)?;
        replace(&path, text)?;
    }
    fs::set_permissions(root.join(GENERATOR.0), fs::Permissions::from_mode(0o755))?;
    let program_dir = programs::directory(&state.program);
    for (name, install_dir) in INSTALL_DIRS {
        let Some(program) = programs::find(&state.program, name) else { continue };
        // A program that is installed on the host has the same path in the node.
        let target = if program.parent() == program_dir { Path::new(PROGRAMS).join(name) } else { program };
        let installed_path = Path::new(install_dir).join(name);
        if target != installed_path {
            let link = root.join(installed_path.strip_prefix("/")?);
            let _ = fs::remove_file(&link);
            symlink(target, link)?;
        }
    }
    for (directory, names) in AGENT_LINKS {
        make_dir(&root.join(directory))?;
        for link in names.iter().map(|name| root.join(directory).join(name)) {
            let _ = fs::remove_file(&link);
            symlink("/usr/sbin/rhapsody-agent", link)?;
        }
    }
    let wants_dir = root.join("etc/systemd/system/multi-user.target.wants");
    make_dir(&wants_dir)?;
    symlink("/lib/systemd/system/rhapsody-pcsd.service", wants_dir.join("rhapsody-pcsd.service"))?;
    Ok(())
}

/// Creates `hacluster` and sets its password. Must run after the change of root, or it would alter the host's accounts.
pub fn account() -> Result<()> {
    let script = "getent group haclient > /dev/null || groupadd --system haclient\n\
                  getent passwd hacluster > /dev/null || \
                  useradd --system --gid haclient --no-create-home --shell /usr/sbin/nologin hacluster\n\
                  exec chpasswd";
    let mut command = Command::new("sh");
    command.args(["-ec", script]).env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    bounded::tool_with_input(&mut command, format!("hacluster:{PASSWORD}\n").as_bytes())
}
