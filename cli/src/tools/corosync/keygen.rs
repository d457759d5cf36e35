//! `corosync-keygen`: generates a new key for the cluster's links.

use super::{parse_args, tool_error};
use crate::tools::args::{Arg, Opt};
use crate::tools::exit::{Exit, Outcome, Problem};
use rhapsody_client::Paths;
use std::fs::File;
use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

const OPTIONS: &[Opt] = &[
    ('k', "key-file", Arg::Yes),
    ('s', "size", Arg::Yes),
    ('r', "random-file", Arg::Yes),
    // Accepted for old scripts, and ignored: /dev/urandom is secure enough and does not block.
    ('l', "less-secure", Arg::No),
    ('h', "help", Arg::No),
];

/// The size of a key without `--size`.
const DEFAULT_BYTES: usize = 256;
/// The sizes that `--size` accepts.
const ALLOWED_BYTES: RangeInclusive<usize> = 128..=4096;

pub fn run(words: &[String]) -> Outcome {
    let args = parse_args(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: corosync-keygen [-k KEYFILE] [-s BYTES] [-r RANDOMFILE] [-l] [-h]");
        return Ok(Exit::Ok);
    }
    let bytes = args.value("size").map_or(Ok(DEFAULT_BYTES), parse_size)?;
    let source = args.value("random-file").unwrap_or("/dev/urandom");
    let path = args.value("key-file").map_or_else(|| Paths::from_env().corosync_authkey(), PathBuf::from);
    say!("Corosync Cluster Engine Authentication key generator.");
    say!("Gathering {} bits for key from {source}.", bytes * 8);
    let key = read_random(source, bytes).map_err(|error| tool_error(format!("{source}: {error}")))?;
    say!("Writing corosync key to {}.", path.display());
    write_key(&path, &key).map_err(|error| tool_error(format!("{}: {error}", path.display())))?;
    Ok(Exit::Ok)
}

fn parse_size(text: &str) -> Result<usize, Problem> {
    text.parse::<usize>().ok().filter(|bytes| ALLOWED_BYTES.contains(bytes)).ok_or_else(|| {
        let (min, max) = ALLOWED_BYTES.into_inner();
        tool_error(format!("Unsupported key size (supported <{min},{max}>)"))
    })
}

fn read_random(source: &str, bytes: usize) -> io::Result<Vec<u8>> {
    let mut key = vec![0; bytes];
    File::open(source)?.read_exact(&mut key)?;
    Ok(key)
}

/// Writes the key atomically, readable only by its owner.
fn write_key(path: &Path, key: &[u8]) -> io::Result<()> {
    // A missing directory is probably a typo, so it is not created.
    if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
        std::fs::metadata(directory)?;
    }
    rhapsody_host::files::write_whole(path, key, 0o400)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn generate(path: &Path, options: &str) -> Outcome {
        let line = format!("-k {} {options}", path.display());
        run(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn an_invalid_size_writes_no_key() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("authkey");
        assert!(generate(&path, "-s 64").is_err());
        assert!(generate(&path, "-s many").is_err());
        assert!(!path.exists());
    }

    #[test]
    fn a_key_has_the_requested_size_and_only_its_owner_can_read_it() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("authkey");
        for (options, length) in [("-l", 256), ("-s 1024", 1024)] {
            generate(&path, options).unwrap();
            let metadata = std::fs::metadata(&path).unwrap();
            assert_eq!(metadata.len(), length);
            assert_eq!(metadata.permissions().mode() & 0o777, 0o400);
        }
    }
}
