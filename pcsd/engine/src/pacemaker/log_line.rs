//! The syntax of a line in Pacemaker's detail log:
//!
//! ```text
//! Dec 28 03:38:03.094 n1 pacemaker-controld [30] (function) <TAB>notice: MESSAGE | DETAIL
//! ```

use rhapsody_cib::rules::Dialect;
use rhapsody_cib::time;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A line of the log, split into its parts.
pub struct Line<'a> {
    /// The time, the host, the daemon and the function.
    pub prefix: &'a str,
    /// The severity, such as `notice`.
    pub level: &'a str,
    /// The message, including its detail.
    pub text: &'a str,
    /// The message for users.
    pub message: &'a str,
    /// The detail for developers, as `name=value` words. It may be empty.
    detail: &'a str,
}

impl<'a> Line<'a> {
    pub fn parse(line: &'a str) -> Option<Line<'a>> {
        let (prefix, rest) = line.split_once('\t')?;
        let (level, text) = rest.split_once(": ")?;
        let (message, detail) = text.split_once(" | ").unwrap_or((text, ""));
        Some(Line { prefix, level, text, message, detail })
    }

    /// The value of `name=value` in the detail.
    pub fn field(&self, name: &str) -> Option<&'a str> {
        self.detail.split(' ').find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
    }

    /// The time of the line, in milliseconds since 1970. `modified` is the file's modification time in seconds since
    /// 1970. It supplies the year, which the lines lack.
    pub fn wall_ms(&self, modified: i64) -> Option<u64> {
        let mut words = self.prefix.split_whitespace();
        let (month, day, clock) = (words.next()?, words.next()?, words.next()?);
        let month = MONTHS.iter().position(|name| *name == month)? as i8 + 1;
        let (clock, ms) = clock.split_once('.').unwrap_or((clock, "0"));
        // Pacemaker's daemons write their times in the zone of the cluster.
        let zone = Dialect::assumed().time_zone();
        let last_write = time::civil(modified, time::offset_s(&zone, modified))?;
        // A month after that of the last write belongs to the previous year.
        let year = last_write.year() - i16::from(month > last_write.month());
        let seconds = time::parse_in(&zone, &format!("{year}-{month}-{day} {clock}"))?;
        Some(u64::try_from(seconds).ok()? * 1000 + u64::from(ms.parse::<u16>().ok()?))
    }
}

/// Returns the shortest text that each `*` of `pattern` matches. The pattern must end with a `*`.
pub fn capture<'a, const N: usize>(text: &'a str, pattern: &str) -> Option<[&'a str; N]> {
    let mut literals = pattern.split('*');
    let mut rest = text.strip_prefix(literals.next()?)?;
    let mut captures = [""; N];
    for (slot, literal) in captures.iter_mut().zip(literals) {
        (*slot, rest) = if literal.is_empty() { (rest, "") } else { rest.split_once(literal)? };
    }
    Some(captures)
}
