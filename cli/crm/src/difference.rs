//! Compares several copies of a file.

use crate::say;
use crate::scratch::Scratch;
use crate::shell::{CommandResult, Failure};
use rhapsody_cib::digest::md5_hex;
use std::process::{Command, Stdio};

/// Prints a diff of each file against the first, or a checksum of each. A file is a label and its contents.
pub fn print(files: &[(String, Vec<u8>)], checksum: bool) -> CommandResult {
    if checksum {
        files.iter().for_each(|(node, bytes)| say::line(format!("{node}: {}", md5_hex(bytes))));
        return Ok(());
    }
    let Some(((first, first_bytes), others)) = files.split_first() else { return Ok(()) };
    for (node, bytes) in others {
        if first_bytes == bytes {
            say::info(format!("{first} and {node} have the same"));
            continue;
        }
        let (before, after) = (Scratch::new(first_bytes, "a")?, Scratch::new(bytes, "b")?);
        let mut diff = Command::new("diff");
        diff.args(["-u", "--label", first, "--label", node]).args([before.path(), after.path()]);
        let output = diff.stderr(Stdio::inherit()).output();
        let output = output.map_err(|error| {
            Failure::Text(format!("diff cannot be run: {error}; it is in the package diffutils"))
        })?;
        say::line(String::from_utf8_lossy(&output.stdout).trim_end());
    }
    Ok(())
}

/// Removes `--checksum` from `words`, and returns whether it was there.
pub fn remove_checksum_option(words: &mut Vec<String>) -> bool {
    let before = words.len();
    words.retain(|word| word != "--checksum");
    words.len() < before
}
