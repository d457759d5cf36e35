//! An append-only file that is rotated by size, and created again if it was deleted or renamed.

use rhapsody_host::rotation::rotate;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

pub struct LogFile {
    path: PathBuf,
    bytes_max: u64,
    /// The number of rotated files that are kept. `NAME.1` is the newest.
    rotated_files: u32,
    /// `None` until the first write, and after an error.
    file: Option<File>,
}

impl LogFile {
    pub fn new(path: PathBuf, bytes_max: u64, rotated_files: u32) -> LogFile {
        LogFile { path, bytes_max, rotated_files, file: None }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the open file. It is reopened if it is too long, or if the path no longer leads to it, as after logrotate.
    pub fn file(&mut self) -> io::Result<&mut File> {
        let is_current = |open: fs::Metadata| {
            let named = fs::metadata(&self.path);
            open.len() <= self.bytes_max
                && named.is_ok_and(|named| (named.dev(), named.ino()) == (open.dev(), open.ino()))
        };
        if !self.file.as_ref().is_some_and(|file| file.metadata().is_ok_and(is_current)) {
            self.file = None;
        }
        match &mut self.file {
            Some(file) => Ok(file),
            slot => {
                rotate(&self.path, self.bytes_max, self.rotated_files);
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
    use rhapsody_host::rotation::rotated_path;

    /// A log that is rotated above 10 bytes, and keeps two rotated files.
    fn small_log(path: &Path) -> LogFile {
        LogFile::new(path.to_owned(), 10, 2)
    }

    fn read(path: &Path) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn a_deleted_log_is_created_again_with_its_directory() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("log");
        let path = directory.join("a/core.log");
        let mut log = small_log(&path);
        log.append(b"1\n").unwrap();
        fs::remove_dir_all(&directory).unwrap();
        log.append(b"2\n").unwrap();
        assert_eq!(read(&path), "2\n");
    }

    #[test]
    fn a_log_that_is_too_long_is_rotated_before_the_next_line() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("core.log");
        let mut log = small_log(&path);
        for line in ["2\n", "three\n", "four\n", "five\n", "sixsixsix\n", "7\n", "8\n"] {
            log.append(line.as_bytes()).unwrap();
        }
        assert_eq!(read(&path), "7\n8\n");
        assert_eq!(read(&rotated_path(&path, 1)), "five\nsixsixsix\n");
        assert_eq!(read(&rotated_path(&path, 2)), "2\nthree\nfour\n");
    }

    #[test]
    fn a_rotation_by_another_writer_is_followed() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("core.log");
        let (mut log, mut other) = (small_log(&path), small_log(&path));
        log.append(b"1\n").unwrap();
        other.append(b"long enough\n").unwrap();
        other.append(b"2\n").unwrap();
        log.append(b"3\n").unwrap();
        assert_eq!(read(&path), "2\n3\n");
    }

    #[test]
    fn a_partial_line_is_terminated() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("core.log");
        fs::write(&path, "cut").unwrap();
        small_log(&path).append(b"1\n").unwrap();
        assert_eq!(read(&path), "cut\n1\n");
    }

    #[test]
    fn each_method_of_logrotate_is_followed() {
        for method in ["create", "nocreate", "copytruncate"] {
            let temp = tempfile::tempdir().unwrap();
            let (path, old) = (temp.path().join("core.log"), temp.path().join("old"));
            let mut log = small_log(&path);
            log.append(b"1\n").unwrap();
            match method {
                "copytruncate" => _ = fs::copy(&path, &old).unwrap(),
                _ => fs::rename(&path, &old).unwrap(),
            }
            if method != "nocreate" {
                File::create(&path).unwrap();
            }
            log.append(b"2\n").unwrap();
            assert_eq!([read(&old), read(&path)], ["1\n", "2\n"], "{method}");
        }
    }
}
