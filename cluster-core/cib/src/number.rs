//! Parses numbers in a configuration. Text after a number is ignored: `10.5` is the integer 10.

/// The integer at the start of the text; `None` if there is none or it overflows.
pub fn integer(text: &str) -> Option<i64> {
    integer_text(text).parse().ok()
}

/// The sign and digits of the integer at the start of the text.
pub(crate) fn integer_text(text: &str) -> &str {
    let text = text.trim_start();
    let rest = skip_digits(skip_sign(text));
    &text[..text.len() - rest.len()]
}

/// The decimal number at the start of the text, with an optional fraction and exponent. A word that begins with `inf`
/// is infinite, but a number that overflows gives `None`.
pub fn decimal(text: &str) -> Option<f64> {
    let text = text.trim_start();
    let unsigned = skip_sign(text);
    if unsigned.get(.."inf".len()).is_some_and(|word| word.eq_ignore_ascii_case("inf")) {
        return Some(if text.starts_with('-') { f64::NEG_INFINITY } else { f64::INFINITY });
    }
    let mut rest = skip_digits(unsigned);
    if let Some(fraction) = rest.strip_prefix('.') {
        rest = skip_digits(fraction);
    }
    if let Some(exponent) = rest.strip_prefix(['e', 'E']).map(skip_sign)
        && exponent.starts_with(|c: char| c.is_ascii_digit())
    {
        rest = skip_digits(exponent);
    }
    text[..text.len() - rest.len()].parse().ok().filter(|number: &f64| number.is_finite())
}

fn skip_sign(text: &str) -> &str {
    text.strip_prefix(['+', '-']).unwrap_or(text)
}

fn skip_digits(text: &str) -> &str {
    text.trim_start_matches(|c: char| c.is_ascii_digit())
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
