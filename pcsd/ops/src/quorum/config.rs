//! `quorum config`: reads the quorum options and the quorum device from corosync.conf.

use super::device_section;
use crate::conf::ConfWork;
use crate::conf::tables::QUORUM;
use crate::options::Options;
use crate::work::Stop;
use rhapsody_conf::{Conf, Section};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {}

/// The `quorum` section of corosync.conf.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct QuorumConfig {
    /// The options that `quorum update` can set.
    pub options: Options,
    pub device: Option<Device>,
}

/// A quorum device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Device {
    /// The type of the device, such as `net`.
    pub model: String,
    /// The options that are specific to the model, such as `host` and `algorithm`.
    pub model_options: Options,
    /// The options that every model has, such as `timeout`.
    pub generic_options: Options,
    pub heuristics_options: Options,
}

pub fn run(work: &mut ConfWork<'_>, _: Request) -> Result<QuorumConfig, Stop> {
    Ok(QuorumConfig { options: options(&work.conf), device: device(&work.conf) })
}

/// The options of the `quorum` section that commands can set.
pub fn options(conf: &Conf) -> Options {
    let pairs = conf.root().sections("quorum").flat_map(Section::pairs);
    to_options(pairs.filter(|(name, _)| QUORUM.iter().any(|(settable, _)| settable == name)))
}

/// The quorum device, if one is defined.
pub fn device(conf: &Conf) -> Option<Device> {
    let device = device_section(conf)?;
    let model = device.get("model").unwrap_or_default();
    Some(Device {
        model: model.to_owned(),
        model_options: to_options(device.sections(model).flat_map(Section::pairs)),
        generic_options: to_options(device.pairs().filter(|(name, _)| *name != "model")),
        heuristics_options: to_options(device.sections("heuristics").flat_map(Section::pairs)),
    })
}

/// Collects the pairs of a section. Of a repeated name, the last value counts.
fn to_options<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> Options {
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}
