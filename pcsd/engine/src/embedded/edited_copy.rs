//! Finds a change of `cib.xml` that a start would not use, because the file is only a copy of the store.

use super::checkpoints;
use rhapsody_cib::settings::Settings;
use rhapsody_cib::stored::Stored;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_host::{Paths, cib_copy, text_file};

/// Automation sets these to 0 in the file before each start. That is their default.
const WATCHDOG_TIMEOUTS: [&str; 2] = ["stonith-watchdog-timeout", "fencing-watchdog-timeout"];

/// False in any doubt, because a damaged copy or store must not keep a node from joining its peers.
pub fn is_edited(paths: &Paths) -> bool {
    // The start itself judges the files of Pacemaker.
    if paths.switch_state().exists() || cib_copy::is_signed_by_pacemaker(paths) {
        return false;
    }
    let Ok(text) = text_file::read(&cib_copy::path(paths)) else { return false };
    let numbers: Vec<u64> =
        checkpoints::list(paths).unwrap_or_default().iter().rev().map(|it| it.number).collect();
    let Some(stored) = numbers.first().and_then(|number| read_unless_outdated(paths, *number)) else {
        return false;
    };
    if text == cib_copy::render(&stored.xml) {
        return false;
    }
    let Ok(file) = Cib::parse(&text) else {
        // A slip of an editor leaves both ends of the file, unlike a crash or a full disk.
        return text.contains("<cib") && text.contains("</cib>") && !text.contains('\0');
    };
    let is_older = file.version().base() < (stored.admin_epoch, stored.epoch);
    let (Some(theirs), Some(ours)) = (settings(file), Cib::parse(&stored.xml).ok().and_then(settings)) else {
        return false;
    };
    let stored_at = checkpoints::path(paths, numbers[0]).metadata().and_then(|it| it.modified()).ok();
    let history = numbers.iter().filter_map(|number| checkpoints::read(paths, *number).ok()?);
    // A file without any setting, such as that of a newly installed Pacemaker, is no change of our copy.
    let is_change = theirs != ours && (!theirs.is_empty() || cib_copy::is_own(&text));
    is_change && !cib_copy::lags_since_crash(paths, &text, is_older, stored_at, history)
}

/// `None` if the checkpoint is damaged, or the store records a later one. The copy is then newer without an edit.
fn read_unless_outdated(paths: &Paths, number: u64) -> Option<Stored> {
    let stored = checkpoints::read_stored(paths, number).ok()??;
    let record = std::fs::read_to_string(paths.newest_checkpoint()).unwrap_or_default();
    let recorded: Vec<u64> = record.split_whitespace().map_while(|word| word.parse().ok()).collect();
    (recorded.as_slice() <= [number, stored.admin_epoch, stored.epoch].as_slice()).then_some(stored)
}

fn settings(mut cib: Cib) -> Option<Settings> {
    let sets: Vec<_> = cib.crm_config().into_iter().flat_map(|section| cib.children(section)).collect();
    for set in sets {
        for name in WATCHDOG_TIMEOUTS {
            if nvpair::get(&cib, set, name) == Some("0") {
                nvpair::remove(&mut cib, set, name);
            }
        }
    }
    Settings::of_cib(&cib)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::reset::StopRecord;
    use std::fs;

    fn cib(epoch: u64, fencing: bool) -> String {
        format!(
            "<cib epoch='{epoch}'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='f' name='stonith-enabled' value='{fencing}'/></cluster_property_set></crm_config>\
             </configuration><status/></cib>"
        )
    }

    /// The verdict after `change`, on a node that has turned fencing off in its second version.
    fn is_edited_after(has_crashed: bool, change: impl Fn(&Paths)) -> bool {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        checkpoints::add(&paths, &cib(1, true)).unwrap();
        checkpoints::add(&paths, &cib(2, false)).unwrap();
        fs::write(paths.newest_checkpoint(), "2 0 2\n").unwrap();
        fs::write(paths.incarnation(), "1").unwrap();
        if !has_crashed {
            StopRecord::write(&paths).unwrap();
        }
        change(&paths);
        is_edited(&paths)
    }

    fn replace(old: &'static str, new: &'static str) -> impl Fn(&Paths) {
        move |paths| {
            let text = cib_copy::read(paths).unwrap().unwrap();
            assert!(text.contains(old), "{text}");
            fs::write(cib_copy::path(paths), text.replace(old, new)).unwrap();
        }
    }

    #[test]
    fn a_changed_setting_is_an_edit_also_after_a_crash_or_with_a_typo() {
        for has_crashed in [false, true] {
            assert!(is_edited_after(has_crashed, replace("false", "true")));
            assert!(is_edited_after(has_crashed, replace("false'", "true")));
        }
    }

    #[test]
    fn a_file_that_means_the_same_is_no_edit() {
        let of_role = "<nvpair id='w' name='stonith-watchdog-timeout' value='0'/></cluster_property_set>";
        assert!(!is_edited_after(false, |_| ()));
        assert!(!is_edited_after(false, replace("epoch='2'", "epoch='3'")));
        assert!(!is_edited_after(false, replace("</cluster_property_set>", of_role)));
    }

    #[test]
    fn damage_and_a_deletion_are_no_edits() {
        assert!(!is_edited_after(false, replace("</cib>", "")));
        assert!(!is_edited_after(false, |paths| fs::remove_file(cib_copy::path(paths)).unwrap()));
        assert!(!is_edited_after(false, |paths| fs::remove_file(checkpoints::path(paths, 2)).unwrap()));
        assert!(!is_edited_after(false, |paths| fs::write(checkpoints::path(paths, 2), "damaged").unwrap()));
    }

    #[test]
    fn an_earlier_copy_is_a_change_only_after_a_clean_stop() {
        let put_back = |paths: &Paths| {
            cib_copy::write(paths, &checkpoints::read(paths, 1).unwrap().unwrap()).unwrap();
        };
        assert!(is_edited_after(false, put_back));
        assert!(!is_edited_after(true, put_back));
    }
}
