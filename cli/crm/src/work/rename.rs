//! Renames an object and updates the references to it.

use super::{WorkingCopy, find, references};
use crate::language::Kind;
use rhapsody_cib::ids::{self, invalid_character};

impl WorkingCopy {
    /// Changes the id of an object. The generated ids within it stay as they are.
    pub fn rename(&mut self, from: &str, to: &str) -> Result<(), String> {
        let Some(object) = find(&self.cib, from) else {
            return Err(format!("object {from} does not exist"));
        };
        if matches!(object.kind, Kind::Node | Kind::Topology) {
            return Err(format!("cannot rename nodes or the fencing_topology: {from}"));
        }
        if invalid_character(to).is_some() {
            return Err(format!("{to}: invalid object id"));
        }
        if ids::find(&self.cib, to).is_some() {
            return Err(format!("{to}: id is already in use"));
        }
        self.cib.set_attr(object.element, "id", to);
        references::rename(&mut self.cib, from, to);
        self.touched.remove(&(object.kind, from.to_owned()));
        self.touch(object.kind, to);
        Ok(())
    }
}
