//! The messages and node attributes of fencing. The state of fencing is in `fencer`.

pub mod wire;

pub(crate) use rhapsody_fencing::{agents, bans, devices, topology};

/// The attribute with the time at which a node was unfenced.
pub(crate) const UNFENCED: &str = "#node-unfenced";

/// The attributes with the devices' digests at the time of unfencing. Each is paired with the meta attribute of the
/// transition's action that has its value.
pub(crate) const DIGESTS: [(&str, &str); 2] =
    [("#digests-all", "digests_all"), ("#digests-secure", "digests_secure")];

/// The attribute with the number of the view in which a node was unfenced.
pub(crate) const UNFENCED_IN: &str = "#unfenced-in-view";

/// The attribute of a node whose unfencing has failed, so that the next DC knows of it too. Its value is the
/// [`DIGESTS`] to set on success.
pub(crate) const UNFENCING_FAILED: &str = "#kept-out";
