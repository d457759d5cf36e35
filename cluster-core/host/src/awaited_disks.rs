//! The sbd disks for which a starting core waits. The record counts only while its writer lives.

use crate::{Paths, Process, files};

const NAME: &str = "awaited-disks";

/// A failure is ignored, because the wait does not depend on the record.
pub fn record(paths: &Paths, disks: &[&str]) {
    let text = format!("{}\n{}", Process::current(), disks.join("\n"));
    let _ = files::private_folder(&paths.watchdog_state()).and_then(|()| match disks {
        [] => std::fs::remove_file(paths.watchdog(NAME)),
        _ => files::write_volatile(&paths.watchdog(NAME), text.as_bytes(), 0o600),
    });
}

pub fn read(paths: &Paths) -> Vec<String> {
    let text = std::fs::read_to_string(paths.watchdog(NAME)).unwrap_or_default();
    let current = text.split_once('\n').filter(|(writer, _)| writer.parse().is_ok_and(Process::is_alive));
    current.unwrap_or_default().1.lines().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_ends_with_the_wait_or_its_process() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        for disks in [&["/dev/a", "/dev/b"][..], &[]] {
            record(&paths, disks);
            assert_eq!(read(&paths), disks);
        }
        std::fs::write(paths.watchdog(NAME), format!("{} 0\n/dev/a", std::process::id())).unwrap();
        assert!(read(&paths).is_empty());
    }
}
