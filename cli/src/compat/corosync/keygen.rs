//! `corosync-keygen`: generates a new key for the cluster's links.

use crate::compat::args::{Arg, Args, Opt};
use crate::compat::exit::{Exit, Outcome, Problem};
use rhapsody_client::Paths;
use std::fs::File;
use std::io::Read;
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
const DEFAULT_BYTES: usize = 256;
const BYTES_ALLOWED: RangeInclusive<usize> = 128..=4096;

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words).map_err(|problem| Problem::new(Exit::Error, problem.text))?;
    if args.has("help") {
        say!("Usage: corosync-keygen [-k KEYFILE] [-s BYTES] [-r RANDOMFILE] [-l] [-h]");
        return Ok(Exit::Ok);
    }
    let bytes = match args.value("size").map(str::parse) {
        None => DEFAULT_BYTES,
        Some(Ok(bytes)) if BYTES_ALLOWED.contains(&bytes) => bytes,
        Some(_) => {
            let (least, most) = (BYTES_ALLOWED.start(), BYTES_ALLOWED.end());
            return Err(Problem::new(
                Exit::Error,
                format!("Unsupported key size (supported <{least},{most}>)"),
            ));
        }
    };
    let source = args.value("random-file").unwrap_or("/dev/urandom");
    let path = args.value("key-file").map_or_else(|| Paths::from_env().corosync_authkey(), PathBuf::from);
    say!("Corosync Cluster Engine Authentication key generator.");
    say!("Gathering {} bits for key from {source}.", bytes * 8);
    let failed = |path: &Path, error: std::io::Error| {
        Problem::new(Exit::Error, format!("{}: {error}", path.display()))
    };
    let mut key = vec![0; bytes];
    File::open(source)
        .and_then(|mut file| file.read_exact(&mut key))
        .map_err(|e| failed(source.as_ref(), e))?;
    say!("Writing corosync key to {}.", path.display());
    write(&path, &key).map_err(|e| failed(&path, e))?;
    Ok(Exit::Ok)
}

/// Writes the key atomically, readable only by its owner.
fn write(path: &Path, key: &[u8]) -> std::io::Result<()> {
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

    #[test]
    fn a_key_is_written_for_root_only() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("authkey");
        let run = |more: &str| {
            let words = format!("-k {} {more}", path.display());
            run(&words.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
        };
        assert!(run("-s 64").is_err() && run("-s many").is_err() && !path.exists());
        for (more, length) in [("-l", 256), ("-s 1024", 1024)] {
            run(more).unwrap();
            let meta = std::fs::metadata(&path).unwrap();
            assert_eq!((meta.len(), meta.permissions().mode() & 0o777), (length, 0o400));
        }
    }
}
