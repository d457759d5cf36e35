//! Queries dpkg or rpm for the packages that own given files, and for their versions.

use rhapsody_engine::tool;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a program and returns its output. Call it only on a blocking thread. The exit status is ignored: these programs
/// fail if one argument is unknown, but still print the results for the others.
pub fn output<'a>(
    program: &str,
    options: &[&str],
    arguments: impl IntoIterator<Item = &'a String>,
) -> Option<String> {
    let arguments: Vec<&String> = arguments.into_iter().collect();
    let runtime = tokio::runtime::Handle::try_current().ok().filter(|_| !arguments.is_empty())?;
    let mut command = tokio::process::Command::new(program);
    command.env("LC_ALL", "C").args(options).arg("--").args(arguments);
    Some(runtime.block_on(tool::run(&mut command, "", QUERY_TIMEOUT)).ok()?.stdout)
}

fn has_dpkg() -> bool {
    Path::new("/var/lib/dpkg/status").exists()
}

/// Strips `/usr`, because a package may list `/lib/x` for a file that a process opens as `/usr/lib/x`.
pub fn without_usr(path: &str) -> &str {
    path.strip_prefix("/usr").unwrap_or(path)
}

/// Returns the package that owns each path, keyed by the path [`without_usr`].
pub fn owners(paths: &BTreeSet<String>) -> BTreeMap<String, String> {
    let entry = |(path, package): (&str, &str)| (without_usr(path).to_owned(), package.to_owned());
    if !has_dpkg() {
        let listed = output("rpm", &["-qf", "--qf", "[%{FILENAMES}\t%{=NAME}\n]"], paths).unwrap_or_default();
        return listed.lines().filter_map(|line| line.split_once('\t')).map(entry).collect();
    }
    let both: BTreeSet<String> =
        paths.iter().flat_map(|path| [path.clone(), without_usr(path).to_owned()]).collect();
    let listed = output("dpkg-query", &["-S"], &both).unwrap_or_default();
    let pairs =
        listed.lines().filter_map(|line| line.split_once(": ")).filter(|(package, _)| !package.contains(' '));
    pairs.map(|(package, path)| entry((path, package))).collect()
}

/// Returns the versions of the installed ones of these packages, or `None` if the package manager does not respond.
pub fn versions(packages: &BTreeSet<String>) -> Option<BTreeMap<String, String>> {
    let listed = match has_dpkg() {
        true => output("dpkg-query", &["-W", "-f", "${binary:Package}\t${Version}\n"], packages),
        false => output("rpm", &["-q", "--qf", "%{NAME}\t%{VERSION}-%{RELEASE}\n"], packages),
    }?;
    let pairs =
        listed.lines().filter_map(|line| line.split_once('\t')).filter(|(_, version)| !version.is_empty());
    Some(pairs.map(|(name, version)| (name.to_owned(), version.to_owned())).collect())
}
