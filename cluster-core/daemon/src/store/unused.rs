//! Decides which of the [kept files](rhapsody_host::unused_cib) deserve a warning: those with a valid configuration that
//! the cluster does not have.

use rhapsody_cib::Cib;
use rhapsody_cib::settings::Settings;
use rhapsody_event_log::unused_cib::UnusedCib;
use rhapsody_host::{Paths, text_file, unused_cib};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// The older files are named once the newer ones are gone.
const SHOWN_MAX: usize = 5;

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
        Settings::of_cib(&cib).filter(|settings| !settings.is_empty() && cib.errors().is_empty())?;
    Some((UnusedCib::new(path.metadata().ok()?.mtime(), path.display().to_string()), settings))
}
