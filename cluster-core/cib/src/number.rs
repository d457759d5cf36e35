//! Parses numbers in a configuration. Text after a number is ignored: `10.5` is the integer 10.

/// The integer at the start of the text; `None` if there is none or it overflows.
pub fn integer(text: &str) -> Option<i64> {
    integer_text(text).parse().ok()
}

/// The sign and digits of the integer at the start of the text.
pub(crate) fn integer_text(text: &str) -> &str {
    let text = text.trim_start();
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let end = digits.bytes().position(|b| !b.is_ascii_digit()).unwrap_or(digits.len());
    &text[..text.len() - digits.len() + end]
}

/// The decimal number a text begins with.
pub fn decimal(text: &str) -> Option<f64> {
    let text = text.trim_start();
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    if unsigned.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("inf")) {
        return Some(if text.starts_with('-') { f64::NEG_INFINITY } else { f64::INFINITY });
    }
    let digits = |from: &str| from.bytes().take_while(u8::is_ascii_digit).count();
    let mut end = digits(unsigned);
    if unsigned[end..].starts_with('.') {
        end += 1 + digits(&unsigned[end + 1..]);
    }
    if let Some(exponent) = unsigned[end..].strip_prefix(['e', 'E']) {
        let power = exponent.strip_prefix(['+', '-']).unwrap_or(exponent);
        if digits(power) > 0 {
            end += 1 + exponent.len() - power.len() + digits(power);
        }
    }
    text[..text.len() - unsigned.len() + end].parse().ok().filter(|number: &f64| number.is_finite())
}

#[test]
fn text_after_a_number_is_ignored() {
    for (text, whole, fractional) in [
        ("10.5", Some(10), Some(10.5)),
        (" -3x", Some(-3), Some(-3.0)),
        ("+5", Some(5), Some(5.0)),
        (".5", None, Some(0.5)),
        ("1e3", Some(1), Some(1000.0)),
        ("1e", Some(1), Some(1.0)),
        ("99999999999999999999", None, Some(1e20)),
        ("1e999", Some(1), None),
        ("-INFINITY", None, Some(f64::NEG_INFINITY)),
        ("", None, None),
        ("-", None, None),
        (".", None, None),
        ("é", None, None),
    ] {
        assert_eq!((integer(text), decimal(text)), (whole, fractional), "{text}");
    }
}
