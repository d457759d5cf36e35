//! An NSS certificate database, managed through the script that comes with its daemon.

use super::tool;
use anyhow::{Context, Result, ensure};
use rhapsody_engine::tool::Output;
use rhapsody_host::{Paths, files};
use std::path::{Path, PathBuf};
use tokio::sync::{Mutex, MutexGuard};

/// The database's files in its current and its former format.
const DATABASE_FILES: [&str; 2] = ["cert9.db", "cert8.db"];

/// The location of a database.
pub struct Database {
    pub directory: &'static str,
    /// The name of the program that manages it.
    pub script: &'static str,
}

/// Exclusive access to a database. It is needed because the scripts use fixed file names.
pub struct Session<'a> {
    paths: &'a Paths,
    directory: PathBuf,
    script: &'static str,
    _lock: MutexGuard<'static, ()>,
}

impl Database {
    pub fn exists(&self, paths: &Paths) -> bool {
        DATABASE_FILES.iter().any(|name| paths.at(self.directory).join(name).exists())
    }

    /// Waits for exclusive access. All databases share one lock.
    pub async fn lock<'a>(&self, paths: &'a Paths) -> Session<'a> {
        static LOCK: Mutex<()> = Mutex::const_new(());
        Session { paths, directory: paths.at(self.directory), script: self.script, _lock: LOCK.lock().await }
    }
}

impl Session<'_> {
    /// Replaces the database with the one that the script creates. If that fails, the old one stays.
    pub async fn create(&self, arguments: &[&str], input: Option<&[u8]>) -> Result<()> {
        let previous = self.directory.with_extension("previous");
        if self.directory.exists() {
            remove_directory(&previous)?;
            std::fs::rename(&self.directory, &previous).context("cannot move the old certificates aside")?;
        }
        let created = self.run(arguments, input).await;
        if created.is_err() {
            self.remove()?;
            if previous.exists() {
                std::fs::rename(&previous, &self.directory).context("cannot restore the old certificates")?;
            }
        }
        created.and_then(|_| remove_directory(&previous))?;
        let parent = self.directory.parent().unwrap_or(&self.directory);
        files::sync_tree(parent).context("cannot sync the certificates")
    }

    pub fn remove(&self) -> Result<()> {
        remove_directory(&self.directory)
    }

    /// Runs the script; `input` becomes the file of its option `-c`.
    pub async fn run(&self, arguments: &[&str], input: Option<&[u8]>) -> Result<Output> {
        let file = self.paths.certificate_scratch();
        let name = file.to_string_lossy();
        let mut arguments = arguments.to_vec();
        if let Some(input) = input {
            files::write_volatile(&file, input, 0o600).with_context(|| format!("cannot write {name}"))?;
            arguments.extend(["-c", &name]);
        }
        let output = tool::output(self.paths, self.script, &arguments).await;
        files::remove(&file).with_context(|| format!("cannot remove {name}"))?;
        let output = output?;
        ensure!(output.code == Some(0), output.reason());
        Ok(output)
    }

    /// Runs the script and returns the file `name` that it writes, which is then removed. The script exits with 0 after
    /// most errors, so only the file shows success.
    pub async fn produce(&self, arguments: &[&str], input: Option<&[u8]>, name: &str) -> Result<Vec<u8>> {
        let path = self.directory.join(name);
        files::remove(&path)?;
        let output = self.run(arguments, input).await?;
        let bytes = files::read_optional(&path)?;
        files::remove(&path)?;
        bytes.filter(|bytes| !bytes.is_empty()).with_context(|| output.reason())
    }
}

/// Removes a directory with its contents. It is no error if there is none.
pub fn remove_directory(directory: &Path) -> Result<()> {
    match std::fs::remove_dir_all(directory) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        result => result.with_context(|| format!("cannot remove {}", directory.display())),
    }
}

/// Validates a cluster name, which becomes part of a file name and of a certificate's subject.
pub fn check_cluster_name(name: &str) -> Result<()> {
    ensure!(
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)),
        "the cluster name '{}' must consist of letters, digits, '-', '_' and '.'",
        name.escape_debug()
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_creation_keeps_the_old_database() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let database = Database { directory: "/nssdb", script: "missing" };
        files::write_volatile(&paths.at("/nssdb/cert9.db"), b"old", 0o600).unwrap();
        let error = database.lock(&paths).await.create(&["-i"], Some(b"key")).await.unwrap_err();
        assert_eq!(error.to_string(), "missing is not installed on this host");
        assert!(database.exists(&paths) && !paths.pcsd("certificate.tmp").exists());
    }

    #[test]
    fn cluster_names_stay_inside_file_names_and_subjects() {
        assert!(check_cluster_name("web-1.prod_a").is_ok());
        for name in ["", "a/b", "a,O=b", "a b", "a\n"] {
            assert!(check_cluster_name(name).is_err(), "{name}");
        }
    }
}
