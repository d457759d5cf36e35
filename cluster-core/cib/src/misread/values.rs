//! Judges one value against its type in the table of options.

use super::{Certainty, Problem};
use crate::score::HEALTH_COLOURS;
use crate::{Role, Score, boolean, duration, number};

/// What is wrong if the value does not fit `kind`, a [`Setting::kind`](rhapsody_options::Setting::kind). Kinds that
/// are not listed here, such as `string`, accept every value.
pub(super) fn problem(kind: &str, name: &str, value: &str) -> Option<Problem> {
    // An empty value has the default's effect, which is what a script with an unset variable wants.
    let unreadable = |advice: &str| {
        Some(Certainty::definite_if(!value.is_empty()).says(format!("cannot be read; use {advice}")))
    };
    let is_boolean_or_word = kind == "boolean" || kind.starts_with("select:");
    // `default` is accepted for every setting. So is an empty value, unless one of a few fixed words is expected.
    let asks_for_default = (value.is_empty() && !is_boolean_or_word) || value.eq_ignore_ascii_case("default");
    if asks_for_default {
        return None;
    }
    match kind {
        "boolean" if boolean::parse(value).is_none() => unreadable("true or false"),
        "score" => score_problem(value),
        // A negative value means that the wait is computed from the watchdog's timeout.
        "timeout" if name.ends_with("watchdog-timeout") => {
            time_problem(value.strip_prefix('-').unwrap_or(value))
        }
        // Pacemaker reads no ISO 8601 duration in these two options of an operation.
        "timeout" if matches!(name, "timeout" | "start-delay") && duration::iso(value).is_some() => {
            Some(Certainty::OnPacemaker.says("is ignored by Pacemaker; use a time such as 30s"))
        }
        "duration" | "time" | "timeout" => time_problem(value),
        "integer" if value.trim().parse::<i64>().is_err() => unreadable("a whole number"),
        "nonnegative_integer" | "port" if !is_nonnegative_integer(value) => unreadable("a whole number"),
        _ => {
            let words = kind.strip_prefix("select:")?;
            let is_known =
                words.split(',').any(|word| word.eq_ignore_ascii_case(value)) || is_legacy_value(name, value);
            if is_known { None } else { unreadable(&format!("one of {}", words.replace(',', ", "))) }
        }
    }
}

/// Whether the integer at the start of the text is not all that it says, as in `1,000`, `1.5`, `10k` or `1OO`. `100.0`
/// and `3 times` are only odd.
pub(super) fn loses_a_part(value: &str) -> bool {
    let rest = &value.trim_start()[number::integer_text(value).len()..];
    let rest = rest.strip_prefix('.').map_or(rest, |fraction| fraction.trim_start_matches('0'));
    rest.contains(|c: char| c.is_ascii_digit()) || rest.starts_with(['k', 'K', 'O', 'o', 'l'])
}

fn is_nonnegative_integer(value: &str) -> bool {
    value.trim().parse::<i64>().is_ok_and(|number| number >= 0)
}

/// Whether this is a legacy value that the cluster reads but that commands do not offer.
fn is_legacy_value(name: &str, value: &str) -> bool {
    match name {
        "target-role" | "role" => Role::parse(value).is_some_and(|role| role != Role::Unknown),
        "early-monitor" => boolean::parse(value).is_some(),
        "on-fail" => matches!(value, "nothing" | "migrate"),
        "stonith-action" | "fencing-action" => value == "poweroff",
        "fence-reaction" | "fencing-reaction" => value == "suicide",
        _ => false,
    }
}

fn score_problem(value: &str) -> Option<Problem> {
    const ADVICE: &str = "use a whole number, INFINITY or -INFINITY";
    if HEALTH_COLOURS.iter().any(|colour| colour.eq_ignore_ascii_case(value)) {
        return None;
    }
    let is_number = value.contains(|c: char| c.is_ascii_digit());
    Some(match (Score::parse(value), Score::read(value)) {
        (Some(_), _) if is_number || matches!(value, "INFINITY" | "+INFINITY" | "-INFINITY") => return None,
        // Pacemaker knows no other spelling of infinity.
        (Some(score), _) => Certainty::OnPacemaker.says(format!("is 0 for Pacemaker; write {score}")),
        (None, Some(score)) => {
            Certainty::definite_if(loses_a_part(value)).says(format!("is read as {score}; {ADVICE}"))
        }
        (None, None) => Certainty::Definite.says(format!("cannot be read; {ADVICE}")),
    })
}

/// Judges an interval or a timeout.
fn time_problem(value: &str) -> Option<Problem> {
    const ADVICE: &str = "use a whole number with ms, s, min or h";
    // An ISO 8601 duration with a date part is reported although it is valid. `P5M` is usually a mistake for `PT5M`,
    // and Pacemaker reads a duration with days as one day shorter.
    if let Some(calendar) =
        duration::iso(value).filter(|parts| (parts.years, parts.months, parts.days) != (0, 0, 0))
    {
        let seconds = calendar.approximate_seconds();
        return Some(match calendar.months {
            0 => Certainty::OnPacemaker
                .says(format!("is {seconds}s, but not for Pacemaker, which drops a day; {ADVICE}")),
            _ => Certainty::Odd
                .says(format!("is {seconds}s, because an M before the T means months; {ADVICE}")),
        });
    }
    if duration::parse_exact_ms(value).is_some() {
        return None;
    }
    let Some(ms) = duration::parse_ms(value) else {
        return Some(Certainty::Definite.says(format!("cannot be read; {ADVICE}")));
    };
    let read = if ms.is_multiple_of(1000) { format!("{}s", ms / 1000) } else { format!("{ms}ms") };
    // `30s,` and `5mn` are read as they were meant. `1.5min`, `1h30m` and `1month` are not.
    let unit = value.trim_start_matches(|c: char| !c.is_alphabetic()).to_ascii_lowercase();
    let is_other_time = loses_a_part(value) || ["mo", "mil", "mic"].iter().any(|it| unit.starts_with(it));
    Some(Certainty::definite_if(is_other_time).says(format!("is read as {read}; {ADVICE}")))
}
