//! An append-only file that is rotated by size, and created again if it was deleted.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub struct LogFile {
    path: PathBuf,
    bytes_max: u64,
    /// The number of rotated files that are kept. `NAME.1` is the newest.
    older: u32,
    file: Option<File>,
}

impl LogFile {
    pub fn new(path: PathBuf, bytes_max: u64, older: u32) -> LogFile {
        LogFile { path, bytes_max, older, file: None }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the open file. It is reopened if it was deleted or is too long, as after a rotation by another
    /// process.
    pub fn file(&mut self) -> io::Result<&mut File> {
        let state = self.file.as_ref().and_then(|file| file.metadata().ok());
        if !state.is_some_and(|metadata| metadata.nlink() > 0 && metadata.len() <= self.bytes_max) {
            self.file = None;
        }
        match &mut self.file {
            Some(file) => Ok(file),
            slot => {
                rotate(&self.path, self.bytes_max, self.older);
                Ok(slot.insert(open(&self.path)?))
            }
        }
    }

    /// Appends complete lines.
    pub fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        let written = self.file()?.write_all(lines);
        if written.is_err() {
            // A partial line may have been written. Opening the file again terminates it.
            self.file = None;
        }
        written
    }
}

/// The path of the `n`th rotated file, such as `core.log.1`.
pub fn older(path: &Path, n: u32) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{n}"));
    PathBuf::from(name)
}

/// Renames a file that is longer than `bytes_max`, and keeps `count` older ones.
pub fn rotate(path: &Path, bytes_max: u64, count: u32) {
    if !fs::metadata(path).is_ok_and(|metadata| metadata.len() > bytes_max) {
        return;
    }
    for n in (1..count).rev() {
        let _ = fs::rename(older(path, n), older(path, n + 1));
    }
    let _ = fs::rename(path, older(path, 1));
}

fn open(path: &Path) -> io::Result<File> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mut file = OpenOptions::new().read(true).append(true).create(true).mode(0o640).open(path)?;
    // Terminates a line that a crash or a full disk has cut, so that the next line stays intact.
    if file.metadata()?.len() > 0 {
        let mut last = [0];
        file.seek(SeekFrom::End(-1))?;
        file.read_exact(&mut last)?;
        if last != *b"\n" {
            file.write_all(b"\n")?;
        }
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_or_too_long_log_is_started_again() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("log");
        let path = directory.join("a/core.log");
        let mut log = LogFile::new(path.clone(), 10, 2);
        let read = |path: &Path| fs::read_to_string(path).unwrap();
        log.append(b"1\n").unwrap();
        fs::remove_dir_all(&directory).unwrap();
        log.append(b"2\n").unwrap();
        assert_eq!(read(&path), "2\n");
        for line in ["three\n", "four\n", "five\n", "sixsixsix\n", "7\n", "8\n"] {
            log.append(line.as_bytes()).unwrap();
        }
        let now = [path.clone(), older(&path, 1), older(&path, 2)].map(|path| read(&path));
        assert_eq!(now, ["7\n8\n", "five\nsixsixsix\n", "2\nthree\nfour\n"]);
        // Another process writes to the same file, and rotates it first.
        let mut other = LogFile::new(path.clone(), 10, 2);
        other.append(b"long enough\n").unwrap();
        other.append(b"9\n").unwrap();
        log.append(b"10\n").unwrap();
        assert_eq!(read(&path), "9\n10\n");
        fs::write(&path, "cut").unwrap();
        LogFile::new(path.clone(), 10, 2).append(b"11\n").unwrap();
        assert_eq!(read(&path), "cut\n11\n");
    }
}
