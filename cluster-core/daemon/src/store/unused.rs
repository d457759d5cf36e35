//! Decides which of the [kept files](rhapsody_host::unused_cib) deserve a warning: those with a valid configuration that
//! the cluster does not have.

use rhapsody_cib::{Cib, Element};
use rhapsody_host::{Paths, text_file, unused_cib};
use rhapsody_story::unused_cib::UnusedCib;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The properties that the cluster sets by itself.
const GENERATED: [&str; 5] =
    ["cluster-infrastructure", "cluster-name", "dc-version", "have-watchdog", "last-lrm-refresh"];
/// The older files are named once the newer ones are gone.
const SHOWN_MAX: usize = 5;

/// What administrators have configured, without versions, layout, and all that a cluster adds by itself.
#[derive(Debug, PartialEq)]
pub struct Settings(Vec<String>);

impl Settings {
    pub fn of(xml: &str) -> Option<Settings> {
        Settings::of_cib(&Cib::parse(xml).ok()?)
    }

    fn of_cib(cib: &Cib) -> Option<Settings> {
        let sections = cib.children(cib.configuration()?).map(|section| describe(cib, section));
        let mut sections: Vec<String> = sections.filter(|text| !text.is_empty()).collect();
        sections.sort();
        Some(Settings(sections))
    }
}

fn describe(cib: &Cib, element: Element) -> String {
    let (name, parent) = (cib.name(element), cib.parent(element).map_or("", |parent| cib.name(parent)));
    let content: String = cib.children(element).map(|child| describe(cib, child)).collect();
    let is_container = matches!(parent, "configuration" | "crm_config" | "nodes");
    let is_generated = parent == "cluster_property_set"
        && cib.attr(element, "name").is_some_and(|name| GENERATED.contains(&name));
    if is_generated || (is_container && content.is_empty()) {
        return String::new();
    }
    let mut attributes: Vec<_> = cib.attrs(element).collect();
    attributes.sort_unstable();
    format!("{name}{attributes:?}({content})")
}

/// The files to warn of, newest first.
pub struct Unused(Vec<(UnusedCib, Settings)>);

impl Unused {
    pub fn read(paths: &Paths) -> Unused {
        let mut files: Vec<_> =
            unused_cib::reported(paths).iter().filter_map(|path| read_if_valid(path)).collect();
        files.sort_by(|(a, _), (b, _)| b.cmp(a));
        Unused(files)
    }

    /// Ends the warnings about files that are gone, or whose configuration is the one that was just `stored`.
    pub fn update(&mut self, stored: Option<&str>) {
        let stored = stored.filter(|_| !self.is_empty()).and_then(Settings::of);
        self.0.retain(|(file, settings)| {
            let path = Path::new(&file.path);
            let is_unused = path.exists() && stored.as_ref() != Some(settings);
            if !is_unused {
                // After a failure, the next start judges the file again.
                let _ = unused_cib::stop_reporting(path);
            }
            is_unused
        });
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn shown(&self) -> Vec<UnusedCib> {
        self.0.iter().take(SHOWN_MAX).map(|(file, _)| file.clone()).collect()
    }
}

/// A file without any setting, such as that of a newly installed Pacemaker, has nothing to lose.
fn read_if_valid(path: &Path) -> Option<(UnusedCib, Settings)> {
    let mut cib = Cib::parse(&text_file::read(path).ok()?).ok()?;
    super::prepared::adapt(&mut cib);
    let settings =
        Settings::of_cib(&cib).filter(|settings| !settings.0.is_empty() && cib.errors().is_empty())?;
    Some((UnusedCib::new(path.metadata().ok()?.mtime(), path.display().to_string()), settings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_administrators_configure_makes_a_difference() {
        let settings = |inner: &str| {
            Settings::of(&format!("<cib><configuration>{inner}</configuration></cib>")).unwrap()
        };
        let property = |pair: &str| {
            settings(&format!(
                "<crm_config><cluster_property_set id='o'><nvpair {pair}/></cluster_property_set></crm_config>"
            ))
        };
        assert_eq!(property("name='dc-version' value='2'"), settings("<nodes><node id='1'/></nodes><tags/>"));
        assert_eq!(property("name='a' value='1'"), property("value='1' name='a'"));
        assert_ne!(property("name='a' value='1'"), property("name='a' value='2'"));
        assert_ne!(settings("<nodes><node id='1'><utilization/></node></nodes>"), settings(""));
    }
}
