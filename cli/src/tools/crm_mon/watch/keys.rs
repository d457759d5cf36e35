//! The interactive keys of crm_mon. Each letter toggles the option that has the same letter.

use rhapsody_status::{Section, Sections, Show};
use std::fmt::Write;

/// The keys in the order in which `?` lists them.
const KEYS: &[(u8, &str)] = &[
    (b'c', "Display cluster tickets"),
    (b'f', "Display resource fail counts"),
    (b'n', "Group resources by node"),
    (b'o', "Display resource operation history"),
    (b'r', "Display inactive resources"),
    (b't', "Operations with their timing"),
    (b'A', "Display node attributes"),
    (b'L', "Display negative location constraints"),
    (b'D', "Hide all headers"),
    (b'R', "Node ids and each clone instance"),
    (b'b', "Brief output"),
    (b'm', "Show fence history"),
];

/// Applies a key, and returns whether it is one of `KEYS`. Other keys only redraw the screen.
pub fn press(show: &mut Show, key: u8) -> bool {
    match key {
        b'c' => toggle(show, Sections::of(Section::Tickets)),
        b'f' => toggle(show, Sections::of(Section::Failcounts)),
        b'A' => toggle(show, Sections::of(Section::Attributes)),
        b'L' => toggle(show, Sections::of(Section::Bans)),
        b'D' => toggle(show, Sections::SUMMARY),
        b'n' => show.by_node = !show.by_node,
        b'r' => show.inactive = !show.inactive,
        b'R' => show.detail = !show.detail,
        b'b' => show.brief = !show.brief,
        // Timing details are part of the operations section, so each of these keys affects the other.
        b'o' => {
            if show.sections.has(Section::Operations) {
                show.timing = false;
            }
            toggle(show, Sections::of(Section::Operations));
        }
        b't' => {
            show.timing = !show.timing;
            if show.timing {
                show.sections = show.sections.with(Sections::of(Section::Operations));
            }
        }
        b'm' => cycle_fence_history(show),
        _ => return false,
    }
    true
}

/// Hides all of `sections` if any of them is shown, and shows them otherwise.
fn toggle(show: &mut Show, sections: Sections) {
    show.sections = if show.sections.any(sections) {
        show.sections.without(sections)
    } else {
        show.sections.with(sections)
    };
}

/// Cycles through no fencing history, only the failed and pending actions, and the full history.
fn cycle_fence_history(show: &mut Show) {
    let next = if show.sections.has(Section::FencingSucceeded) {
        Sections::NONE
    } else if show.sections.any(Sections::FENCING) {
        Sections::FENCING_ALL
    } else {
        Sections::FENCING
    };
    show.sections = show.sections.without(Sections::FENCING_ALL).with(next);
}

/// Returns the list of keys, with a star before each option that is on.
pub fn help(show: &Show) -> String {
    let mut text = "Display option change mode\n\n".to_owned();
    for (key, description) in KEYS {
        let mark = if is_on(show, *key) { '*' } else { ' ' };
        let _ = writeln!(text, "{mark} {}: \t{description}", char::from(*key));
    }
    text + "\nPress a letter to show or hide its section, any other key to go back\n"
}

/// Returns whether the option that `key` toggles is on.
fn is_on(show: &Show, key: u8) -> bool {
    match key {
        b'c' => show.sections.has(Section::Tickets),
        b'f' => show.sections.has(Section::Failcounts),
        b'n' => show.by_node,
        b'o' => show.sections.has(Section::Operations),
        b'r' => show.inactive,
        b't' => show.timing,
        b'A' => show.sections.has(Section::Attributes),
        b'L' => show.sections.has(Section::Bans),
        b'D' => !show.sections.any(Sections::SUMMARY),
        b'R' => show.detail,
        b'b' => show.brief,
        b'm' => show.sections.any(Sections::FENCING_ALL),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::crm_mon::options::{Action, parse};

    fn default_display() -> Show {
        let Ok(Action::Status(config)) = parse(&[]) else { panic!("no options should mean the status") };
        config.show
    }

    #[test]
    fn pressing_a_key_twice_restores_the_display() {
        let mut show = default_display();
        let (initial_help, initial_sections) = (help(&show), show.sections);
        // `m` has three states, and `t` leaves the operations section on.
        for (key, description) in KEYS.iter().filter(|(key, _)| !b"mt".contains(key)) {
            assert!(press(&mut show, *key));
            assert_ne!(help(&show), initial_help, "{description}");
            assert!(press(&mut show, *key));
            assert_eq!(help(&show), initial_help, "{description}");
            assert_eq!(show.sections, initial_sections, "{description}");
        }
    }

    #[test]
    fn other_keys_are_not_options() {
        assert!(!press(&mut default_display(), b' '));
    }
}
