//! The copies of a mirror that planned work must not stop.

/// Why a node's copy of a mirror is needed. Each has a clause that says so.
#[derive(Debug, Clone, PartialEq)]
pub enum CopyAtRisk {
    /// No other copy is good.
    Only(String),
    /// The same, but another one is catching up.
    InResync(String),
    /// The other copies could not be read.
    Unknown(String),
}

impl CopyAtRisk {
    pub fn reason(&self) -> &str {
        let (CopyAtRisk::Only(reason) | CopyAtRisk::InResync(reason) | CopyAtRisk::Unknown(reason)) = self;
        reason
    }
}
