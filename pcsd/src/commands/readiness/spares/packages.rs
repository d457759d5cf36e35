//! Asks dpkg or rpm which packages have these files, and for their versions.

use rhapsody_engine::tool;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

const QUERY_TIME: Duration = Duration::from_secs(5);

/// For a thread that may block. These programs fail if one argument is unknown, and still answer for the others.
pub fn output<'a>(
    program: &str,
    options: &[&str],
    arguments: impl IntoIterator<Item = &'a String>,
) -> Option<String> {
    let arguments: Vec<&String> = arguments.into_iter().collect();
    let runtime = tokio::runtime::Handle::try_current().ok().filter(|_| !arguments.is_empty())?;
    let mut command = tokio::process::Command::new(program);
    command.env("LC_ALL", "C").args(options).arg("--").args(arguments);
    Some(runtime.block_on(tool::run(&mut command, "", QUERY_TIME)).ok()?.stdout)
}

fn has_dpkg() -> bool {
    Path::new("/var/lib/dpkg/status").exists()
}

/// A package may list `/lib/x` for what a process knows as `/usr/lib/x`.
pub fn without_usr(path: &str) -> &str {
    path.strip_prefix("/usr").unwrap_or(path)
}

/// By the path [`without_usr`].
pub fn owners(paths: &BTreeSet<String>) -> BTreeMap<String, String> {
    let entry = |(path, package): (&str, &str)| (without_usr(path).to_owned(), package.to_owned());
    if !has_dpkg() {
        let listed = output("rpm", &["-qf", "--qf", "[%{FILENAMES}\t%{=NAME}\n]"], paths).unwrap_or_default();
        return listed.lines().filter_map(|line| line.split_once('\t')).map(entry).collect();
    }
    let both: BTreeSet<String> =
        paths.iter().flat_map(|it| [it.clone(), without_usr(it).to_owned()]).collect();
    let listed = output("dpkg-query", &["-S"], &both).unwrap_or_default();
    let pairs =
        listed.lines().filter_map(|line| line.split_once(": ")).filter(|(package, _)| !package.contains(' '));
    pairs.map(|(package, path)| entry((path, package))).collect()
}

/// Of those that are installed. `None` if the package manager does not answer.
pub fn versions(packages: &BTreeSet<String>) -> Option<BTreeMap<String, String>> {
    let listed = match has_dpkg() {
        true => output("dpkg-query", &["-W", "-f", "${binary:Package}\t${Version}\n"], packages),
        false => output("rpm", &["-q", "--qf", "%{NAME}\t%{VERSION}-%{RELEASE}\n"], packages),
    }?;
    let pairs =
        listed.lines().filter_map(|line| line.split_once('\t')).filter(|(_, version)| !version.is_empty());
    Some(pairs.map(|(name, version)| (name.to_owned(), version.to_owned())).collect())
}
