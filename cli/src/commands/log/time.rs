//! The bounds of a past period, such as `--since` and `--until`. All are in seconds since 1970.

use crate::failure::Failure;
use crate::options::Options;
use crate::target::file::now;
use rhapsody_cib::time::input;

pub const DAY_S: i64 = 86_400;

/// Converts to an unsigned timestamp. An earlier time becomes 0, because no journal goes further back.
pub fn to_timestamp(seconds: i64) -> u64 {
    u64::try_from(seconds).unwrap_or(0)
}

/// Parses the value of `option` as a time or as a duration before now.
pub fn from_option(options: &Options, option: &str) -> Result<Option<i64>, Failure> {
    let parse = |text: &str| {
        let text = if options.has("--force") { input::forced(text, now(), true) } else { text.to_owned() };
        input::past(&text, now()).map_err(|reason| Failure::Message(format!("{option}: {reason}")))
    };
    options.value(option).map(parse).transpose()
}
