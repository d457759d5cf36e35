//! Determines the sections that crm_mon shows. Later options override earlier ones.

use super::options::Format;
use crate::tools::args::Args;
use crate::tools::exit::Problem;
use rhapsody_status::{Section, Sections};

/// The sections that the options so far have selected.
pub struct Selection {
    pub sections: Sections,
    /// Only bans whose ids have this prefix are shown.
    pub ban_prefix: String,
    /// The meaning of the word `default` in this output format.
    default: Sections,
    /// The meaning of the word `all` in this output format.
    all: Sections,
}

impl Selection {
    pub fn from_args(args: &Args, format: Format) -> Result<Selection, Problem> {
        let (default, all) = match format {
            // In text, `all` omits the options section, which would usually list only the defaults.
            Format::Text => (Sections::DEFAULT, Sections::ALL.without(Sections::of(Section::Options))),
            Format::Html => (Sections::DEFAULT, Sections::ALL),
            Format::Xml | Format::LegacyXml => (Sections::ALL, Sections::ALL),
        };
        let mut selection = Selection { sections: default, ban_prefix: String::new(), default, all };
        for (option, value) in &args.in_order {
            selection.apply_option(option, value.as_deref().unwrap_or_default())?;
        }
        Ok(selection)
    }

    fn apply_option(&mut self, option: &str, value: &str) -> Result<(), Problem> {
        match option {
            "include" => value.split(',').try_for_each(|word| self.include(word))?,
            "exclude" => value.split(',').try_for_each(|word| self.exclude(word))?,
            "show-node-attributes" => self.show(Sections::of(Section::Attributes)),
            "failcounts" => self.show(Sections::of(Section::Failcounts)),
            "operations" | "timing-details" => self.show(Sections::of(Section::Operations)),
            "tickets" => self.show(Sections::of(Section::Tickets)),
            "neg-locations" => {
                value.clone_into(&mut self.ban_prefix);
                self.show(Sections::of(Section::Bans));
            }
            "hide-headers" => self.hide(Sections::SUMMARY),
            "quiet" => self.hide(Sections::of(Section::Times)),
            "fence-history" => {
                self.hide(Sections::FENCING_ALL);
                self.show(fence_history_sections(value)?);
            }
            _ => {}
        }
        Ok(())
    }

    /// Applies one word of `--include`.
    fn include(&mut self, word: &str) -> Result<(), Problem> {
        match word {
            "" => {}
            "all" => self.sections = self.all,
            "none" => self.sections = Sections::NONE,
            "default" | "defaults" => self.show(self.default),
            _ => {
                let sections = self.read_section_name("--include", word)?;
                self.show(sections);
            }
        }
        Ok(())
    }

    /// Applies one word of `--exclude`.
    fn exclude(&mut self, word: &str) -> Result<(), Problem> {
        match word {
            "" => {}
            "all" => self.sections = Sections::NONE,
            "none" => self.sections = self.all,
            _ => {
                let sections = self.read_section_name("--exclude", word)?;
                self.hide(sections);
            }
        }
        Ok(())
    }

    /// Returns the sections that `word` names. For `bans` and `bans:PREFIX`, also stores the prefix.
    fn read_section_name(&mut self, option: &str, word: &str) -> Result<Sections, Problem> {
        let (name, prefix) = word.split_once(':').unwrap_or((word, ""));
        if name == "bans" {
            prefix.clone_into(&mut self.ban_prefix);
        }
        Sections::named(name).ok_or_else(|| Problem::usage(format!("{option} options: {}", Sections::NAMES)))
    }

    fn show(&mut self, sections: Sections) {
        self.sections = self.sections.with(sections);
    }

    fn hide(&mut self, sections: Sections) {
        self.sections = self.sections.without(sections);
    }
}

/// Level 1 of `--fence-history` shows failed and pending actions. Levels 2 (the default) and 3 add the successful ones.
fn fence_history_sections(level: &str) -> Result<Sections, Problem> {
    match level {
        "0" => Ok(Sections::NONE),
        "1" => Ok(Sections::FENCING),
        "" | "2" | "3" => Ok(Sections::FENCING_ALL),
        _ => Err(Problem::usage("Fence history must be 0-3")),
    }
}
