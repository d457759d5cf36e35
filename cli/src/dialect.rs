//! Rewrites command lines of pcs 0.9 to 0.11 into the current syntax, before anything else reads them.
//!
//! If the program was started as `pcs`, each rewrite prints one deprecation warning. A line that is valid as it stands
//! is never changed, and neither is one that two versions of pcs gave different meanings.

mod cluster;
mod constraint;
mod level;
mod line;
mod resource;

use line::Line;

/// The old form and the current form of a command line, as the deprecation warning shows them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Change {
    old: &'static str,
    new: &'static str,
}

/// The old and the current name of each command that still takes the same arguments.
const RENAMED: &[(&str, &str)] = &[
    ("acl show", "acl config"),
    ("acl target create", "acl user create"),
    ("acl target delete", "acl user delete"),
    ("cluster certkey", "pcsd certkey"),
    ("cluster force_stop", "cluster kill"),
    ("cluster push cib", "cluster cib-push"),
    ("cluster quorum unblock", "quorum unblock"),
    ("cluster remote-node add", "cluster node add-guest"),
    ("cluster remote-node delete", "cluster node delete-guest"),
    ("cluster remote-node remove", "cluster node remove-guest"),
    ("cluster standby", "node standby"),
    ("cluster uidgid rm", "cluster uidgid delete"),
    ("cluster unstandby", "node unstandby"),
    ("constraint colocation list", "constraint colocation config"),
    ("constraint colocation rm", "constraint colocation delete"),
    ("constraint colocation show", "constraint colocation config"),
    ("constraint location list", "constraint location config"),
    ("constraint location rm", "constraint delete"),
    ("constraint location show", "constraint location config"),
    ("constraint order list", "constraint order config"),
    ("constraint order rm", "constraint order delete"),
    ("constraint order show", "constraint order config"),
    ("constraint rm", "constraint delete"),
    ("constraint rule delete", "constraint delete"),
    ("constraint rule remove", "constraint delete"),
    ("constraint show", "constraint config"),
    ("constraint ticket list", "constraint ticket config"),
    ("constraint ticket show", "constraint ticket config"),
    ("property show", "property config"),
    ("resource add_operation", "resource op add"),
    ("resource remove_operation", "resource op delete"),
    ("resource rsc defaults", "resource defaults"),
    ("resource start", "resource enable"),
    ("resource stop", "resource disable"),
    ("status groups", "resource group list"),
    ("stonith level rm", "stonith level delete"),
];

/// The rewrite rules, in the order in which they run. Each changes the line only if it has the form that the rule
/// matches.
const RULES: &[fn(&mut Line) -> Option<Change>] = &[
    rename_command,
    resource::show,
    resource::defaults,
    resource::no_check_expired,
    resource::create_master,
    resource::create_clone,
    resource::double_colon,
    resource::master,
    resource::bundle_masters,
    resource::bundle_reset_type,
    resource::move_with_lifetime,
    resource::failcount,
    resource::cleanup_node,
    resource::refresh_full,
    constraint::show_all,
    constraint::colocation_without_with,
    constraint::colocation_role_options,
    constraint::set_roles,
    constraint::order_symmetry,
    constraint::location_remove,
    constraint::rule_add,
    constraint::rule_score,
    constraint::rule_dates,
    level::keywords,
    level::commas,
    cluster::auth,
    cluster::clear_auth,
    cluster::setup,
    cluster::ring_addresses,
    cluster::sbd_options,
    cluster::stop_wait,
    cluster::verify,
    cluster::node_property,
    cluster::recipient_value,
    cluster::export,
];

/// Returns the command line, options included, in the current syntax.
pub fn modernize(words: Vec<String>) -> Vec<String> {
    let (words, changes) = rewrite(words);
    for Change { old, new } in changes {
        deprecated!("'{old}' is the old spelling, please use '{new}' instead");
    }
    words
}

/// Applies all [`RULES`]. If none matches, `words` are returned exactly as they were given.
fn rewrite(words: Vec<String>) -> (Vec<String>, Vec<Change>) {
    let mut line = Line::split(&words);
    let changes: Vec<Change> = RULES.iter().filter_map(|rule| rule(&mut line)).collect();
    (if changes.is_empty() { words } else { line.join() }, changes)
}

/// Replaces the name of a command that is in [`RENAMED`].
fn rename_command(line: &mut Line) -> Option<Change> {
    let (old, new) = *RENAMED.iter().find(|(old, _)| line.after(old).is_some())?;
    // `constraint location show prefers n1` is about a resource that is called `show`.
    let follows_resource_id = |word: &String| ["prefers", "avoids", "rule", "then"].contains(&word.as_str());
    if old.starts_with("constraint") && line.after(old)?.first().is_some_and(follows_resource_id) {
        return None;
    }
    line.rename(old, new);
    Some(Change { old, new })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::find;
    use crate::options::Options;

    /// Each line is `OLD => CURRENT`, a command line that must not be rewritten, or a comment. In `CURRENT`, the
    /// options come last.
    const CASES: &str = include_str!("dialect/cases.txt");

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn old_command_lines_become_current_ones() {
        for (old, current) in CASES.lines().filter_map(|case| case.split_once(" => ")) {
            let (rewritten, changes) = rewrite(words(old));
            assert!(!changes.is_empty(), "{old}");

            let (options, command) =
                Options::parse(rewritten).unwrap_or_else(|problem| panic!("{old}: {problem}"));
            let (expected_options, expected_command) = Options::parse(words(current)).unwrap();
            assert_eq!(command, expected_command, "{old}");
            assert_eq!(format!("{options:?}"), format!("{expected_options:?}"), "{old}");

            let verb = find(&command).unwrap_or_else(|| panic!("{current} is not a command"));
            assert_eq!(options.unsupported(verb.options).next(), None, "{old}");

            let (_, further_changes) = rewrite(words(current));
            assert!(further_changes.is_empty(), "{current}: {further_changes:?}");
        }
    }

    #[test]
    fn current_command_lines_stay_as_they_are() {
        for case in CASES.lines().filter(|case| !case.contains(" => ") && !case.starts_with('#')) {
            assert_eq!(rewrite(words(case)), (words(case), Vec::new()));
        }
    }

    #[test]
    fn every_new_name_is_a_command() {
        for (old, new) in RENAMED {
            assert!(find(&words(new)).is_some(), "{old}");
        }
    }

    #[test]
    fn lines_with_missing_words_do_not_panic() {
        for case in CASES.lines() {
            let line = words(case.split(" => ").next().unwrap());
            for missing in 0..line.len() {
                rewrite(line[..missing].to_vec());
                rewrite([&line[..missing], &line[missing + 1..]].concat());
            }
        }
    }
}
