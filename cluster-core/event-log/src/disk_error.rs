//! Why a node's last write of the configuration has failed. The core publishes the cause, and the status words it.

use std::io::{Error, ErrorKind};

/// The node attribute with the cause. It is absent while a disk is only slow.
pub const ATTRIBUTE: &str = "#disk-error";

const FULL: &str = "full";
const READ_ONLY: &str = "read-only";
const DENIED: &str = "denied";
const NO_DESCRIPTORS: &str = "no-descriptors";
const OTHER: &str = "other";

/// These errors have no [`ErrorKind`]. Their numbers are the same on all of Linux's architectures.
const ENFILE: i32 = 23;
const EMFILE: i32 = 24;

/// The value of [`ATTRIBUTE`] after this error.
pub fn cause_of(error: Option<&Error>) -> &'static str {
    match error.map(|error| (error.kind(), error.raw_os_error())) {
        Some((ErrorKind::StorageFull | ErrorKind::QuotaExceeded, _)) => FULL,
        Some((ErrorKind::ReadOnlyFilesystem, _)) => READ_ONLY,
        Some((ErrorKind::PermissionDenied, _)) => DENIED,
        Some((_, Some(ENFILE | EMFILE))) => NO_DESCRIPTORS,
        _ => OTHER,
    }
}

/// A sentence for the status, and the remedy, for a value of [`ATTRIBUTE`].
pub fn advice(cause: Option<&str>) -> (&'static str, &'static str) {
    match cause {
        Some(FULL) => ("Check the free space in /var/lib/rhapsody there", "make room in /var/lib/rhapsody"),
        Some(READ_ONLY) => (
            "The file system of /var/lib/rhapsody/cib is read-only there",
            "repair the file system of /var/lib/rhapsody/cib, and mount it writable",
        ),
        Some(DENIED) => (
            "Writes to /var/lib/rhapsody/cib are denied there",
            "check the permissions, attributes and security labels of /var/lib/rhapsody/cib",
        ),
        Some(NO_DESCRIPTORS) => (
            "The core can open no more files there",
            "raise LimitNOFILE of rhapsody-core.service or fs.file-max, whichever is reached",
        ),
        Some(_) => (
            "Writes to /var/lib/rhapsody/cib fail there, and the node's log has the error",
            "repair the disk of /var/lib/rhapsody",
        ),
        None => (
            "The disk of /var/lib/rhapsody is slow or fails there, and the node's log says which",
            "check the load and the health of the disk of /var/lib/rhapsody",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_fits_the_error() {
        for (number, words) in [
            (28, "make room"),
            (30, "writable"),
            (13, "permissions"),
            (24, "LimitNOFILE"),
            (5, "repair the disk"),
        ] {
            let (_, remedy) = advice(Some(cause_of(Some(&Error::from_raw_os_error(number)))));
            assert!(remedy.contains(words), "{number}: {remedy}");
        }
    }
}
