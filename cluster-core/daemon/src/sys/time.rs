//! Formats a time with the specifiers of `date`, as the `timestamp-format` of alerts needs.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::ffi::CString;

/// The digits of `%N`, which stands for nanoseconds.
const FRACTION_DIGITS: usize = 9;
/// A longer result becomes an empty string.
const TEXT_BYTES_MAX: usize = 1024;

/// Accepts the specifiers of `strftime`, and fractions of a second such as `%3N`.
pub fn format_time(format: &str, wall_ms: u64, zone: &TimeZone) -> String {
    let time = Timestamp::from_millisecond(wall_ms as i64).unwrap_or_default();
    let info = zone.to_offset_info(time);
    let (Ok(format), Ok(name)) =
        (CString::new(expand_own(format, wall_ms)), CString::new(info.abbreviation()))
    else {
        return String::new();
    };
    let offset_s = info.offset().seconds();
    let local_seconds = (time.as_second() + i64::from(offset_s)) as libc::time_t;
    let mut text = [0_u8; TEXT_BYTES_MAX];
    // SAFETY: gmtime_r fills `fields`, which is plain data, and `name` outlives it. strftime writes at most the given
    // length, and returns the number of bytes written.
    let length = unsafe {
        let mut fields = std::mem::zeroed::<libc::tm>();
        libc::gmtime_r(&local_seconds, &mut fields);
        (fields.tm_gmtoff, fields.tm_zone) = (offset_s.into(), name.as_ptr());
        libc::strftime(text.as_mut_ptr().cast(), text.len(), format.as_ptr(), &fields)
    };
    String::from_utf8_lossy(&text[..length]).into_owned()
}

/// Replaces each `%N` and `%<width>N`, which `strftime` does not know, with the digits of the fraction. It also replaces
/// `%s`, for which `strftime` would assume the zone of the machine.
fn expand_own(format: &str, wall_ms: u64) -> String {
    let nanoseconds = format!("{:03}000000", wall_ms % 1000);
    let mut expanded = String::new();
    let mut rest = format;
    while let Some((literal, specifier)) = rest.split_once('%') {
        expanded.push_str(literal);
        let (width, after_width) =
            specifier.split_at(specifier.bytes().take_while(u8::is_ascii_digit).count());
        if let Some(after_specifier) = after_width.strip_prefix('N') {
            let digits = width.parse().unwrap_or(FRACTION_DIGITS).clamp(1, FRACTION_DIGITS);
            expanded.push_str(&nanoseconds[..digits]);
            rest = after_specifier;
        } else if let Some(after_specifier) = specifier.strip_prefix('s') {
            expanded.push_str(&(wall_ms / 1000).to_string());
            rest = after_specifier;
        } else {
            // The next character is part of the specifier, even if it is a second `%`.
            let length = specifier.chars().next().map_or(0, char::len_utf8);
            expanded.push('%');
            expanded.push_str(&specifier[..length]);
            rest = &specifier[length..];
        }
    }
    expanded.push_str(rest);
    expanded
}

#[cfg(test)]
mod tests {
    use super::*;

    const WALL_MS: u64 = 1_700_000_000_964;

    #[test]
    fn the_given_zone_applies() {
        let text = format_time("%F %H:%M %z %Z %s", 60_000, &TimeZone::posix("JST-9").unwrap());
        assert_eq!(text, "1970-01-01 09:01 +0900 JST 60");
    }

    #[test]
    fn fractions_of_a_second_have_the_requested_width() {
        let text = format_time("%s %3N|%06N|%N|%1N|100%%|é", WALL_MS, &TimeZone::UTC);
        assert_eq!(text, "1700000000 964|964000|964000000|9|100%|é");
    }

    #[test]
    fn other_formats_are_left_to_strftime() {
        assert_eq!(format_time("%Y", WALL_MS, &TimeZone::UTC), "2023");
        assert_eq!(format_time("%", WALL_MS, &TimeZone::UTC).len(), 1);
        assert_eq!(format_time("", WALL_MS, &TimeZone::UTC), "");
    }
}
