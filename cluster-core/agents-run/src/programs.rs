//! Small checks and searches in the directories that hold programs.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The execute permissions of owner, group and others.
const EXECUTE_BITS: u32 = 0o111;

/// Whether this is a file with an execute permission.
pub fn is_program(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|file| file.is_file() && file.permissions().mode() & EXECUTE_BITS != 0)
}

/// Returns `name` if it is a plain file name, which cannot lead out of its directory.
pub(crate) fn plain_name(name: &str) -> Option<&str> {
    let is_plain = !matches!(name, "" | "." | "..") && !name.contains(['/', '\0']);
    is_plain.then_some(name)
}

/// The names in a directory, sorted without regard to case. A directory that cannot be read counts as empty.
pub(crate) fn sorted_names(directory: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(directory) else { return Vec::new() };
    let mut names: Vec<String> =
        entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort_by_key(|name| name.to_lowercase());
    names
}

/// The programs in a directory, sorted as by [`sorted_names`]. Hidden files are left out.
pub(crate) fn visible_programs(directory: &Path) -> Vec<String> {
    let mut names = sorted_names(directory);
    names.retain(|name| !name.starts_with('.') && is_program(&directory.join(name)));
    names
}

/// The directory of the running program.
pub(crate) fn current_program_directory() -> Option<PathBuf> {
    std::env::current_exe().ok()?.parent().map(Path::to_owned)
}

/// Finds the program `name`: next to the running one, or else in the first of `directories` that has it.
pub(crate) fn find_program(name: &str, directories: &[&str]) -> Option<PathBuf> {
    let directories = current_program_directory().into_iter().chain(directories.iter().map(PathBuf::from));
    directories.map(|directory| directory.join(name)).find(|program| is_program(program))
}
