//! The inputs of the last transitions as Pacemaker keeps them (`pe-input-N.bz2`), for
//! `rhapsody simulate -x` and `crm_simulate -x`: /var/lib/rhapsody/transitions.
//!
//! They are only a diagnostic aid, so they are written without sync, and a failure is only logged.

use bzip2::Compression;
use bzip2::write::BzEncoder;
use rhapsody_host::files;
use std::collections::VecDeque;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The directory of the saved inputs.
pub struct Inputs {
    directory: PathBuf,
    /// Numbers of the files, oldest first.
    numbers: VecDeque<u64>,
    next_number: u64,
}

impl Inputs {
    pub fn open(directory: &Path) -> Inputs {
        let _ = files::private_folder(directory);
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        let mut numbers: Vec<u64> =
            entries.filter_map(|entry| number_in(entry.file_name().to_str()?)).collect();
        numbers.sort_unstable();
        let next_number = numbers.last().map_or(1, |last| last.saturating_add(1));
        Inputs { directory: directory.to_owned(), numbers: numbers.into(), next_number }
    }

    /// Stores an input, and deletes the oldest ones beyond `limit`, which is `pe-input-series-max`. A negative limit
    /// keeps all.
    pub fn store(&mut self, cib: &str, limit: i64) {
        if limit != 0 {
            self.write(cib);
        }
        let excess = usize::try_from(limit).map_or(0, |limit| self.numbers.len().saturating_sub(limit));
        for number in self.numbers.drain(..excess).collect::<Vec<_>>() {
            let _ = fs::remove_file(self.path(number));
        }
    }

    fn write(&mut self, cib: &str) {
        let path = self.path(self.next_number);
        let written = compress(cib).and_then(|bytes| files::write_volatile(&path, &bytes, 0o600));
        if let Err(error) = written {
            return crate::log::warning(format!("cannot keep {}: {error}", path.display()));
        }
        self.numbers.push_back(self.next_number);
        self.next_number = self.next_number.saturating_add(1);
    }

    fn path(&self, number: u64) -> PathBuf {
        self.directory.join(format!("pe-input-{number}.bz2"))
    }
}

fn number_in(file_name: &str) -> Option<u64> {
    file_name.strip_prefix("pe-input-")?.strip_suffix(".bz2")?.parse().ok()
}

fn compress(text: &str) -> std::io::Result<Vec<u8>> {
    let mut encoder = BzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(text.as_bytes())?;
    encoder.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_are_kept_up_to_the_limit() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("transitions");
        let mut inputs = Inputs::open(&directory);
        for _ in 0..405 {
            inputs.store("<cib/>", 400);
        }
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 400);
        assert_eq!(Inputs::open(&directory).next_number, 406);
        let newest = fs::File::open(directory.join("pe-input-405.bz2")).unwrap();
        assert_eq!(std::io::read_to_string(bzip2::read::BzDecoder::new(newest)).unwrap(), "<cib/>");
        for (limit, count) in [(-1, 401), (3, 3), (0, 0)] {
            Inputs::open(&directory).store("<cib/>", limit);
            assert_eq!(fs::read_dir(&directory).unwrap().count(), count);
        }
    }
}
