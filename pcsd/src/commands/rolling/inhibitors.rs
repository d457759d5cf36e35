//! Asks logind for the locks that block a shutdown. Before version 257, `systemctl reboot` lets root override them.

use rhapsody_engine::tool;
use rhapsody_host::{Paths, system};
use rhapsody_procedures::runner::Inhibitors;
use std::time::Duration;
use tokio::process::Command;

const LOGIND_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn read(paths: &Paths) -> Inhibitors {
    // logind keeps a file for each lock. Without one it is not asked, since it need not run at all.
    let has_locks = std::fs::read_dir(system::INHIBITORS).is_ok_and(|mut entries| entries.next().is_some());
    if !has_locks || !paths.is_system() {
        return Ok(Vec::new());
    }
    // The busctl of systemd 239 has no `--json`.
    let mut command = Command::new("busctl");
    command.args(["call", "org.freedesktop.login1", "/org/freedesktop/login1"]);
    command.args(["org.freedesktop.login1.Manager", "ListInhibitors"]);
    let output = tool::run(&mut command, "", LOGIND_TIMEOUT).await.and_then(tool::Output::success);
    parse(&output.map_err(|error| error.to_string())?)
        .ok_or_else(|| "busctl has printed no list of locks".to_owned())
}

fn parse(reply: &str) -> Option<Vec<String>> {
    let words = words(reply.strip_prefix("a(ssssuu) ")?.strip_suffix('\n')?)?;
    let (count, fields) = words.split_first()?;
    let (locks, rest) = fields.as_chunks::<6>();
    let describe = |[what, who, why, mode, _user, pid]: &[String; 6]| {
        (what.split(':').any(|kind| kind == "shutdown") && mode.starts_with("block"))
            .then(|| format!("{} (process {pid}: {})", who.escape_debug(), why.escape_debug()))
    };
    (rest.is_empty() && count.parse() == Ok(locks.len())).then(|| locks.iter().filter_map(describe).collect())
}

/// Splits numbers and strings, which are quoted and escaped as in C.
fn words(line: &str) -> Option<Vec<String>> {
    let (mut words, mut is_quoted, mut bytes) = (vec![Vec::new()], false, line.bytes());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_quoted = !is_quoted,
            b' ' if !is_quoted => words.push(Vec::new()),
            b'\\' => words.last_mut()?.push(unescape(&mut bytes)?),
            _ => words.last_mut()?.push(byte),
        }
    }
    (!is_quoted).then(|| words.iter().map(|word| String::from_utf8_lossy(word).into_owned()).collect())
}

fn unescape(bytes: &mut impl Iterator<Item = u8>) -> Option<u8> {
    let first = bytes.next()?;
    if first.is_ascii_digit() {
        return u8::from_str_radix(str::from_utf8(&[first, bytes.next()?, bytes.next()?]).ok()?, 8).ok();
    }
    Some(
        b"abtnvfr"
            .iter()
            .zip(b'\x07'..)
            .find(|(letter, _)| **letter == first)
            .map_or(first, |(_, code)| code),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lock_that_blocks_a_shutdown_counts() {
        let reply = concat!(
            r#"a(ssssuu) 3 "shutdown" "rhapsody" "" "delay" 0 7 "idle" "player" "a film" "block" 1000 8 "#,
            r#""shutdown:sleep" "APT" "it\ninstalls" "block" 0 9"#,
            "\n"
        );
        assert_eq!(parse(reply).unwrap(), [r"APT (process 9: it\ninstalls)"]);
        assert_eq!(parse("a(ssssuu) 0\n"), Some(Vec::new()));
        for length in 0..reply.len() - 2 {
            assert_eq!(parse(&format!("{}\n", &reply[..length])), None);
        }
    }

    #[test]
    fn no_reason_hides_its_lock() {
        let pieces =
            [("\"", r#"\""#), ("\\", r"\\"), (" ", " "), ("ü", r"\303\274"), ("\t", r"\t"), ("7", "7")];
        let mut rng = fastrand::Rng::with_seed(1);
        for length in 0..100 {
            let (why, escaped): (String, String) =
                (0..length).map(|_| pieces[rng.usize(..pieces.len())]).unzip();
            let reply = format!("a(ssssuu) 1 \"shutdown\" \"x\" \"{escaped}\" \"block\" 0 9\n");
            assert_eq!(parse(&reply).unwrap(), [format!("x (process 9: {})", why.escape_debug())]);
        }
    }
}
