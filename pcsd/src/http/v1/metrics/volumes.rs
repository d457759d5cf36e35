//! The mirrored volumes and their copies, as they were last read.

use super::scrape::Scrape;
use rhapsody_requests::volume::{Volume, VolumeState};

pub fn add(scrape: &mut Scrape, volumes: &[Volume]) {
    let lacking =
        volumes.iter().filter(|it| !matches!(it.state, VolumeState::Mirrored | VolumeState::Stopped));
    scrape.gauge(
        "rhapsody_volumes_not_mirrored",
        "The running volumes that are not known to be mirrored",
        lacking.count() as f64,
    );
    let states = scrape.series("rhapsody_volume_state", "Whether a volume is in this state");
    let current = scrape
        .series("rhapsody_volume_copy_current", "Whether a copy is known to have all acknowledged writes");
    let resync = scrape.series("rhapsody_volume_resync_ratio", "How much of the resync to a copy is done");
    for volume in volumes {
        for state in VolumeState::ALL {
            states.add(&[("volume", &volume.name), ("state", state.as_str())], volume.state == state);
        }
        for copy in &volume.copies {
            let labels = [("volume", &*volume.name), ("node", &copy.node)];
            current.add(&labels, copy.is_current);
            copy.resync_percent.into_iter().for_each(|percent| resync.add(&labels, percent / 100.0));
        }
    }
}
