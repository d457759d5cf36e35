//! Whether two disks suit each other. A user who knows better can accept each of these doubts by its name.

use super::{Objections, Reply, Site};

const EQUAL_SERIALS: &str = "equal-serials";
const UNEQUAL_SECTORS: &str = "unequal-sectors";

/// What is compared of one node's disk.
pub(super) struct Half<'a> {
    pub node: &'a str,
    pub serial: Option<&'a str>,
    pub sector_bytes: Option<u32>,
}

pub(super) fn validate(accept: &[String]) -> Reply {
    match accept.iter().find(|word| ![EQUAL_SERIALS, UNEQUAL_SECTORS].contains(&word.as_str())) {
        Some(word) => Err(format!(
            "'{}' cannot be accepted; use {EQUAL_SERIALS} or {UNEQUAL_SECTORS}",
            word.escape_debug()
        )),
        None => Ok(()),
    }
}

pub(super) fn accepts_unequal_sectors(accept: &[String]) -> bool {
    accept.iter().any(|word| word == UNEQUAL_SECTORS)
}

/// Objects to what is not accepted, and returns the rest as warnings.
pub(super) fn compare(
    objections: &mut Objections<impl Site>,
    [a, b]: [Half; 2],
    accept: &[String],
) -> Vec<String> {
    let (nodes, mut doubts) = (format!("{} and {}", a.node, b.node), Vec::new());
    // Hypervisors number the disks of each guest alike.
    if let Some(serial) = a.serial.filter(|_| a.serial == b.serial) {
        let fact = format!("{nodes} may see the same disk, because both have the serial number {serial}");
        doubts.push((EQUAL_SERIALS, fact, "each needs its own. If they are two disks"));
    }
    if let Some((first, second)) = a.sector_bytes.zip(b.sector_bytes).filter(|(a, b)| a != b) {
        let fact = format!(
            "the disks of {nodes} have sectors of {first} and {second} bytes, so a write of less than {} bytes fails \
             on one of them",
            first.max(second)
        );
        let remedy = "use disks with equal sectors. If neither the file system nor a program with direct I/O makes such writes";
        doubts.push((UNEQUAL_SECTORS, fact, remedy));
    }
    let mut warnings = Vec::new();
    for (name, fact, remedy) in doubts {
        if accept.iter().any(|word| word == name) {
            warnings.push(fact);
        } else {
            objections.add(None, &format!("{fact}; {remedy}, add accept={name}"));
        }
    }
    warnings
}
