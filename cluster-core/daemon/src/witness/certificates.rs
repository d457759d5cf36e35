//! Exports the certificates that corosync-qdevice has left in its NSS database. The database stays as it is.

use anyhow::{Context, Result, bail, ensure};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_host::{Paths, files};
use std::path::Path;

/// The file with the certificates in the newer and in the older format of the database.
const DATABASE_FILES: [&str; 2] = ["cert9.db", "cert8.db"];
/// The names of the authority's and the node's certificate in the database.
const CA_NICKNAME: &str = "QNet CA";
const NODE_NICKNAME: &str = "Cluster Cert";

/// Makes sure that the PEM files exist, and exports them again if the database is newer.
///
/// A failed export is an error only if there is no earlier one. The NSS tools may have been removed together with
/// corosync-qdevice, and the earlier files may still be valid. If they are not, the TLS handshake reports it.
pub fn prepare(paths: &Paths) -> Result<()> {
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    let database = paths.qdevice_nssdb();
    let exported_at = modified(&paths.qdevice_identity());
    // A missing file has no time, and so counts as the older one.
    if DATABASE_FILES.iter().any(|name| modified(&database.join(name)) > exported_at) {
        let result = export(paths)
            .with_context(|| format!("cannot export the certificates of {}", database.display()));
        return if exported_at.is_some() { Ok(()) } else { result };
    }
    ensure!(
        exported_at.is_some(),
        "this node has no certificate; run 'rhapsody quorum device update model host=HOST' here"
    );
    Ok(())
}

/// Writes the PEM files of the authority and of this node.
fn export(paths: &Paths) -> Result<()> {
    let database = paths.qdevice_nssdb();
    let ca = output_of("certutil", &["-L", "-d", &database.to_string_lossy(), "-n", CA_NICKNAME, "-a"])?;
    let scratch = paths.witness_export();
    files::private_folder(&scratch)?;
    let identity = read_identity(&database, &scratch);
    // The directory has the private key, so it is removed after a failure too.
    std::fs::remove_dir_all(&scratch)?;
    let identity = identity?;
    files::write_whole(&paths.qdevice_ca(), ca.as_bytes(), 0o644)?;
    Ok(files::write_whole(&paths.qdevice_identity(), identity.as_bytes(), 0o600)?)
}

/// The node's certificate and key as PEM. NSS exports a key only as PKCS #12, so that file is made in `scratch`.
fn read_identity(database: &Path, scratch: &Path) -> Result<String> {
    let [database, password_file, bundle] =
        [database.to_owned(), database.join("pwdfile.txt"), scratch.join("node.p12")]
            .map(|path| path.to_string_lossy().into_owned());
    output_of(
        "pk12util",
        &["-o", &bundle, "-d", &database, "-n", NODE_NICKNAME, "-k", &password_file, "-W", ""],
    )?;
    output_of("openssl", &["pkcs12", "-in", &bundle, "-passin", "pass:", "-nodes", "-clcerts"])
}

/// Runs a program, and returns its stdout if it succeeds.
fn output_of(program: &str, arguments: &[&str]) -> Result<String> {
    let finished = exec::run(&arguments.iter().copied().fold(Command::new(program), Command::arg));
    match finished.end {
        End::Exited(0) => Ok(finished.stdout),
        End::Missing(text) | End::Denied(text) | End::NotStarted(text) => bail!(text),
        _ => bail!("{program} failed: {}", finished.stderr.lines().next().unwrap_or("no message")),
    }
}
