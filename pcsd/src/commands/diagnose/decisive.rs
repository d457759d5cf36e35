//! Chooses the lines that say why a run has failed, without knowing the program.
//!
//! A program that gives up logs its reason, then the consequences, and then a summary. Errors that it has survived lie
//! further back, behind lines of progress. So the reason is the first error of the last burst that is no mere summary.
//! A harmless error may have got into that burst, so its gravest later error is quoted too.

use rhapsody_inspect::diagnosis::excerpt::{Entry, has_time};
use rhapsody_inspect::diagnosis::words::{self, Tag, has_any};

/// More ordinary lines than this between two errors show that the program has gone on.
const GAP_MAX: usize = 4;
/// The most lines that complete a heading.
const SEQUEL_MAX: usize = 4;

/// The system's own messages, besides those that [`words`] knows as faults.
const SYSTEM_ERRORS: &[&str] = &[
    "no such file",
    "address already in use",
    "is a directory",
    "not a directory",
    "exec format error",
    "no such device",
    "errno",
];
/// These words name what is wrong, and not only that something is.
const DEFECTS: &[&str] = &[
    "already",
    "bad ",
    "conflict",
    "denied",
    "dependency",
    "does not exist",
    "duplicate",
    "expected",
    "expired",
    "illegal",
    "incompatible",
    "incorrect",
    "invalid",
    "mismatch",
    "missing",
    "must ",
    "no longer",
    "not allowed",
    "not defined",
    "not found",
    "not match",
    "not set ",
    "not supported",
    "required",
    "unbound",
    "undefined",
    "unexpected",
    "unknown",
    "unrecogni",
    "unsupported",
    "wrong",
];
/// The end of a program that has had no chance to tell why.
const KILLS: &[&str] = &["killed", "dumped ", "timed out"];
/// Any failure can be told in these words.
const GENERAL: &str = " a abort aborted aborting above action alert an and application are be been boot by can cannot \
    check code conf config configuration contains control could crit critical daemon database details down due during \
    emerg err error errors examine exception exit exited exiting fail failed failure fatal file files for found from \
    function giving gmt has have in information init initialization installation is it its job last load log logs main \
    may more not occurred of on output panic pid please plugin previous process rc reason result returned s see server \
    service shut shutdown shutting start started starting startup status stopped system t terminated terminating test \
    the this to unable up utc was with worker your jan feb mar apr jun jul aug sep oct nov dec mon tue wed thu fri sat sun ";

/// How much a line explains. The least comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Force {
    /// It adds to another line, or calls itself harmless.
    Aside,
    /// It says only that something has failed.
    Summary,
    Ordinary,
    /// It has the words of an error, but may be a remark.
    Vague,
    Error,
    Fatal,
}

pub struct Choice {
    /// One or two messages, in the order of the log.
    pub texts: Vec<String>,
    pub force: Force,
    /// The system has refused something.
    pub has_system_error: bool,
}

/// A line, with those that complete it.
struct Message {
    text: String,
    force: Force,
    has_system_error: bool,
    is_exception: bool,
    is_warning: bool,
}

/// `entries` has the oldest first. `program` is the name of the unit or agent.
pub fn choose(entries: &[Entry], program: &str) -> Option<Choice> {
    let program = words::words_of(program);
    let [of_manager, own] = [true, false].map(|is_of_manager| {
        messages(&Vec::from_iter(entries.iter().filter(|it| it.is_of_manager == is_of_manager)), &program)
    });
    let remark = of_manager.iter().find(|it| it.force >= Force::Vague);
    let last_of = |force| own.iter().rfind(|it| it.force == force);
    let chosen = match (in_last_burst(&own), remark) {
        (Some((first, None)), Some(remark))
            if first.force < Force::Fatal && has_any(&words::words_of(&remark.text), KILLS) =>
        {
            [Some(first), Some(remark)]
        }
        (Some((first, second)), _) => [Some(first), second],
        (None, Some(_)) => [remark, None],
        (None, None) => [last_of(Force::Ordinary).or(last_of(Force::Summary)), of_manager.first()],
    };
    let chosen = Vec::from_iter(chosen.into_iter().flatten());
    Some(Choice {
        force: chosen.iter().map(|it| it.force).max()?,
        has_system_error: chosen.iter().any(|it| it.has_system_error),
        texts: chosen.iter().map(|it| it.text.clone()).collect(),
    })
}

/// The first error of the last burst, and the gravest that follows it.
fn in_last_burst(messages: &[Message]) -> Option<(&Message, Option<&Message>)> {
    let (mut burst, mut gap) = (Vec::new(), 0);
    let last = messages.iter().rposition(|it| it.force >= Force::Vague)?;
    for message in messages[..=last].iter().rev() {
        gap = match message.force {
            Force::Aside | Force::Ordinary => gap + usize::from(!message.is_warning),
            _ => 0,
        };
        if gap > GAP_MAX {
            break;
        }
        burst.extend((message.force >= Force::Vague).then_some(message));
    }
    burst.reverse();
    let first = burst.iter().position(|it| it.force >= Force::Error).unwrap_or(0);
    let (first, later) = (burst[first], &burst[first + 1..]);
    // A program that has gone on after its last error may have ended for a reason that has none of our words.
    let went_on = Vec::from_iter(messages[last..].iter().filter(|it| it.force == Force::Ordinary));
    let last_words = went_on.last().copied().filter(|_| went_on.len() > GAP_MAX);
    let others = later.iter().copied().filter(|it| !words::are_alike(&it.text, &first.text));
    let second = match others.max_by_key(|it| it.force == Force::Fatal) {
        // Only an exception can be caught.
        Some(second) if first.force == Force::Fatal && !first.is_exception => {
            (second.force == Force::Fatal && !first.has_system_error).then_some(second)
        }
        None if first.force < Force::Fatal => last_words,
        second => second,
    };
    Some((first, second))
}

fn messages(entries: &[&Entry], program: &str) -> Vec<Message> {
    let (mut messages, mut rest, mut is_in_traceback) = (Vec::<Message>::new(), entries, false);
    while let Some((entry, later)) = rest.split_first() {
        rest = later;
        if entry.is_continuation() || is_traceback(&entry.text) {
            is_in_traceback |= is_traceback(&entry.text);
            continue;
        }
        let is_exception = std::mem::take(&mut is_in_traceback) || names_exception(&entry.text);
        let mut message = judge(entry.text.trim(), entry.priority, is_exception, program);
        let (is_heading, mut added) = (message.force == Force::Summary, 0);
        while let Some((next, later)) = rest.split_first().filter(|_| added < SEQUEL_MAX) {
            let is_open = message.text.ends_with(':') && (is_heading || message.force >= Force::Vague);
            let is_own =
                has_time(&next.text) || words::tag_of(&next.text).is_some() || is_traceback(&next.text);
            let is_sequel = is_heading && !next.is_continuation() && !is_general(&next.text, program);
            if is_own || next.is_of_manager || !(is_open || is_sequel) {
                break;
            }
            let text = format!("{} {}", message.text, next.text.trim());
            (message, rest, added) = (judge(&text, entry.priority, is_exception, program), later, added + 1);
        }
        // Some programs only warn of the refusal at which they then give up.
        if let Some(before) = messages.last_mut().filter(|it| it.is_warning && it.has_system_error)
            && (message.force == Force::Summary || message.force >= Force::Vague)
        {
            before.force = Force::Error;
        }
        messages.push(message);
    }
    messages
}

fn is_traceback(text: &str) -> bool {
    text.ends_with("(most recent call last):") || text.contains("the above exception")
}

/// Whether it has a name such as `KeyError:`.
fn names_exception(text: &str) -> bool {
    let is_name = |word: &str| {
        ["Error:", "Exception:"].iter().any(|end| word.strip_suffix(end).is_some_and(|it| !it.is_empty()))
    };
    text.split_whitespace().any(is_name) && !matches!(words::tag_of(text), Some(Tag::Warning | Tag::Remark))
}

fn judge(text: &str, priority: Option<u8>, is_exception: bool, program: &str) -> Message {
    let (own, tag) = (words::own_words(text), words::tag_of(text));
    let has_system_error = has_any(&own, SYSTEM_ERRORS) || words::is_fault(text);
    let is_definite = has_system_error || has_any(&own, DEFECTS) || words::is_grave(&own);
    let is_error = words::is_error(&own) || priority.is_some_and(|it| it <= words::ERROR);
    let force = match tag {
        _ if is_exception => Force::Fatal,
        Some(Tag::Warning) => Force::Aside,
        Some(Tag::Remark) => Force::Ordinary,
        _ if words::is_of_request(text) => Force::Aside,
        _ if !is_definite && !has_any(&own, KILLS) && is_general(text, program) => {
            if is_error || tag.is_some() { Force::Summary } else { Force::Aside }
        }
        Some(Tag::Emergency | Tag::Fatal) => Force::Fatal,
        Some(Tag::Error) => Force::Error,
        None if is_definite => Force::Error,
        None if is_error || has_any(&own, KILLS) || has_any(&own, &["skipped "]) => Force::Vague,
        None => Force::Ordinary,
    };
    let is_warning = tag == Some(Tag::Warning);
    Message { text: text.to_owned(), force, has_system_error, is_exception, is_warning }
}

/// Whether it has at most one word of its own. Names of programs and files do not count.
fn is_general(text: &str, program: &str) -> bool {
    let is_name = |index: usize, piece: &str| {
        (index == 0 && piece.ends_with(':')) || piece.trim_end_matches('.').contains(['.', '/'])
    };
    let pieces = text.split_whitespace().enumerate().filter(|(index, piece)| !is_name(*index, piece));
    let own = words::own_words(&Vec::from_iter(pieces.map(|(_, piece)| piece)).join(" "));
    let is_known = |word: &&str| [GENERAL, program].iter().any(|known| known.contains(&format!(" {word} ")));
    let mut own = Vec::from_iter(own.split_whitespace().filter(|word| word.len() > 1 && !is_known(word)));
    own.dedup();
    own.len() <= 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(log: &str, program: &str) -> Vec<String> {
        let entry = |line: &str| match line.strip_prefix("systemd: ") {
            Some(text) => Entry { is_of_manager: true, ..Entry::new(text) },
            None => Entry::new(line),
        };
        choose(&Vec::from_iter(log.lines().map(entry)), program).map(|it| it.texts).unwrap_or_default()
    }

    /// Each paragraph has the program, `+` before what must be quoted, `-` before what must not, and then the log.
    #[test]
    fn the_reason_of_each_recorded_failure_is_quoted_and_its_summary_is_not() {
        for case in include_str!("failed_runs.txt").split("\n\n") {
            let (head, log) = case.split_once('\n').unwrap();
            let mut head = head.split(" | ");
            let quoted = chosen(log, head.next().unwrap()).join("\n");
            for (sign, text) in head.map(|it| it.split_at(1)) {
                assert_eq!(quoted.contains(text), sign == "+", "{text}: {quoted}");
            }
        }
    }

    #[test]
    fn any_log_gives_at_most_two_messages() {
        let pieces = ["ERROR", ":", " ", "\n", "\n", "é", "\"", "/", "KeyError:", "systemd: ", "failed", "x"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let log: String = (0..40).map(|_| pieces[rng.usize(..pieces.len())]).collect();
            assert!(chosen(&log, "x").len() <= 2, "{log}");
        }
    }
}
