//! Gives a file a version that is not written in it.
//!
//! Nodes order files by `config_version`, which templates omit or do not raise. A reload of such a file assigns it the
//! next version. The file on disk stays as it is, and only the text that nodes exchange has the number.

use crate::Conf;

/// The version of the file in force, and the `config_version` that this file has on disk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Numbering {
    version: u64,
    written: u64,
}

impl Numbering {
    pub fn new(version: u64, written: u64) -> Numbering {
        Numbering { version, written }
    }

    /// The numbering of a text that is in force.
    pub fn of(text: &str) -> Numbering {
        let version = Conf::parse(text).map_or(0, |conf| conf.config_version());
        // Release 0.3.0 stores the text with its comment, which a later change then outdates.
        let assigned = text.lines().filter_map(Numbering::parse).rfind(|noted| noted.version == version);
        assigned.unwrap_or(Numbering::new(version, version))
    }

    /// Reads what [`to_comment`](Self::to_comment) has written.
    pub fn parse(comment: &str) -> Option<Numbering> {
        let numbers = comment.trim_end().strip_prefix("# config_version ")?;
        let (version, written) = numbers.split_once(" was assigned to a file that has ")?;
        Some(Numbering::new(version.parse().ok()?, written.parse().ok()?))
    }

    /// A comment line. Unlike an option, it means nothing to older nodes.
    pub fn to_comment(self) -> String {
        format!("# config_version {} was assigned to a file that has {}\n", self.version, self.written)
    }

    pub fn version(self) -> u64 {
        self.version
    }

    pub fn is_assigned(self) -> bool {
        self.version != self.written
    }

    /// The version of a file whose `config_version` is `written`, or 0 if it has none. The file counts as old only if
    /// it says so itself.
    pub fn version_of(self, written: u64) -> u64 {
        let is_old = written != 0 && written < self.written;
        if is_old { written } else { written.max(self.version) }
    }
}

impl Conf {
    /// The text with which this file is in force as `version`. [`Numbering::of`] reads both numbers from it.
    pub fn text_as_version(&self, version: u64) -> String {
        let numbering = Numbering::new(version, self.config_version());
        if !numbering.is_assigned() {
            return self.to_text();
        }
        let mut conf = self.clone();
        conf.succeed(version.saturating_sub(1));
        format!("{}\n{}", conf.to_text().trim_end(), numbering.to_comment())
    }

    /// A text that is equal for files that differ only in their layout, comments and `config_version`.
    pub fn unversioned(&self) -> String {
        let mut conf = self.clone();
        conf.remove("totem", "config_version");
        conf.canonical()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conf(totem: &str) -> Conf {
        Conf::parse(&format!("# from a template\ntotem {{\n  token: 5000\n{totem}}}")).unwrap()
    }

    #[test]
    fn the_text_in_force_has_both_numbers_and_the_same_settings() {
        for (totem, written) in [("", 0), ("  config_version: 2\n", 2)] {
            let text = conf(totem).text_as_version(5);
            assert_eq!(Numbering::of(&text), Numbering::new(5, written));
            assert_eq!(Conf::parse(&text).unwrap().unversioned(), conf("").unversioned());
        }
        let own = conf("  config_version: 5\n");
        assert_eq!(own.text_as_version(5), own.to_text());
    }

    #[test]
    fn a_command_ends_the_assignment() {
        let mut stored = Conf::parse(&conf("").text_as_version(5)).unwrap();
        stored.succeed(5);
        assert_eq!(Numbering::of(&stored.tidy()), Numbering::new(6, 6));
    }

    #[test]
    fn only_a_file_with_a_lower_number_than_the_last_is_old() {
        let versions = [0, 1, 2, 3, 5, 9].map(|written| Numbering::new(5, 2).version_of(written));
        assert_eq!(versions, [5, 1, 5, 5, 5, 9]);
    }
}
