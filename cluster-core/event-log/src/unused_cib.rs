//! The node attribute that lists the `cib.xml` files which a node has not used, and its wording in the log and the status.

/// Its value is `TIME PATH` for each file, with semicolons between them.
pub const ATTRIBUTE: &str = "#unused-cib-files";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnusedCib {
    /// In seconds since 1970.
    pub written: i64,
    pub path: String,
}

pub fn to_attribute(files: &[UnusedCib]) -> Option<String> {
    let entries: Vec<String> = files.iter().map(|file| format!("{} {}", file.written, file.path)).collect();
    (!entries.is_empty()).then(|| entries.join(";"))
}

pub fn from_attribute(value: &str) -> impl Iterator<Item = UnusedCib> {
    value.split(';').filter_map(|entry| {
        let (written, path) = entry.split_once(' ')?;
        Some(UnusedCib { written: written.parse().ok()?, path: path.to_owned() })
    })
}

impl UnusedCib {
    pub fn new(written: i64, path: String) -> UnusedCib {
        UnusedCib { written, path }
    }

    pub fn warning(&self, node: &str, now: i64) -> String {
        let (path, age) = (&self.path, age(now.saturating_sub(self.written).max(0)));
        format!(
            "Node {node} has not used a cib.xml with a different configuration, written {age} ago. It is kept as {path}. \
             On {node}, 'rhapsody config checkpoint diff live {path}' compares it, and deleting it ends this warning"
        )
    }
}

fn age(seconds: i64) -> String {
    let units = [(86_400, "days"), (3600, "hours"), (60, "minutes")];
    match units.into_iter().find(|(length, _)| seconds >= 2 * length) {
        Some((length, unit)) => format!("{} {unit}", seconds / length),
        None => format!("{seconds} s"),
    }
}
