//! Exports the certificates that corosync-qdevice has left in its NSS database. The database stays as it is.

use anyhow::{Context, Result, bail, ensure};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_host::{Paths, files};
use std::path::Path;

/// Makes sure that the PEM files exist, and are not older than the database.
pub fn prepare(paths: &Paths) -> Result<()> {
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    let (database, exported) = (paths.qdevice_nssdb(), modified(&paths.qdevice_identity()));
    if ["cert9.db", "cert8.db"].iter().any(|name| modified(&database.join(name)) > exported) {
        let result = export(paths)
            .with_context(|| format!("cannot export the certificates of {}", database.display()));
        // If the tools have been removed, an earlier export may still work.
        return if exported.is_some() { Ok(()) } else { result };
    }
    ensure!(
        exported.is_some(),
        "this node has no certificate; run 'rhapsody quorum device update model host=HOST' here"
    );
    Ok(())
}

fn export(paths: &Paths) -> Result<()> {
    let (database, scratch) = (paths.qdevice_nssdb(), paths.run().join("witness-export"));
    let [directory, password, bundle] =
        [database.clone(), database.join("pwdfile.txt"), scratch.join("node.p12")]
            .map(|path| path.to_string_lossy().into_owned());
    let ca = run("certutil", &["-L", "-d", &directory, "-n", "QNet CA", "-a"])?;
    files::private_folder(&scratch)?;
    let identity =
        run("pk12util", &["-o", &bundle, "-d", &directory, "-n", "Cluster Cert", "-k", &password, "-W", ""])
            .and_then(|_| {
                run("openssl", &["pkcs12", "-in", &bundle, "-passin", "pass:", "-nodes", "-clcerts"])
            });
    std::fs::remove_dir_all(&scratch)?;
    let identity = identity?;
    files::write_whole(&paths.qdevice_ca(), ca.as_bytes(), 0o644)?;
    Ok(files::write_whole(&paths.qdevice_identity(), identity.as_bytes(), 0o600)?)
}

fn run(program: &str, arguments: &[&str]) -> Result<String> {
    let finished = exec::run(&arguments.iter().copied().fold(Command::new(program), Command::arg));
    match finished.end {
        End::Exited(0) => Ok(finished.stdout),
        End::Missing(text) | End::Denied(text) | End::NotStarted(text) => bail!(text),
        _ => bail!("{program} failed: {}", finished.stderr.lines().next().unwrap_or("no message")),
    }
}
