//! Formats the local time with the specifiers of `date`, as the `timestamp-format` of alerts needs.

use std::ffi::CString;

/// The digits of `%N`, which stands for nanoseconds.
const FRACTION_DIGITS: usize = 9;
/// A longer result becomes an empty string.
const TEXT_BYTES_MAX: usize = 1024;

unsafe extern "C" {
    /// Reads a changed time zone, which `localtime_r` does not do by itself.
    fn tzset();
}

/// Accepts the specifiers of `strftime`, and fractions of a second such as `%3N`.
pub fn format_local_time(format: &str, wall_ms: u64) -> String {
    let Ok(format) = CString::new(expand_fractions(format, wall_ms)) else { return String::new() };
    let seconds = (wall_ms / 1000) as libc::time_t;
    let mut text = [0_u8; TEXT_BYTES_MAX];
    // SAFETY: localtime_r fills `fields`, which is plain data. strftime writes at most the given length, and returns
    // the number of bytes written. tzset takes the lock of the C library.
    let length = unsafe {
        let mut fields = std::mem::zeroed::<libc::tm>();
        tzset();
        libc::localtime_r(&seconds, &mut fields);
        libc::strftime(text.as_mut_ptr().cast(), text.len(), format.as_ptr(), &fields)
    };
    String::from_utf8_lossy(&text[..length]).into_owned()
}

/// Replaces each `%N` and `%<width>N`, which `strftime` does not know, with the digits of the fraction.
fn expand_fractions(format: &str, wall_ms: u64) -> String {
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
    fn fractions_of_a_second_have_the_requested_width() {
        let text = format_local_time("%s %3N|%06N|%N|%1N|100%%|é", WALL_MS);
        assert_eq!(text, "1700000000 964|964000|964000000|9|100%|é");
    }

    #[test]
    fn other_formats_are_left_to_strftime() {
        assert_eq!(format_local_time("%Y", WALL_MS), "2023");
        assert_eq!(format_local_time("%", WALL_MS).len(), 1);
        assert_eq!(format_local_time("", WALL_MS), "");
    }
}
