//! The interactive keys of crm_mon. Each letter toggles the option that has the same letter.

use crate::compat::crm_mon::options::Config;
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
pub fn press(config: &mut Config, key: u8) -> bool {
    let show = &mut config.show;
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
pub fn help(config: &Config) -> String {
    let show = &config.show;
    let has = |section| show.sections.has(section);
    let mut text = "Display option change mode\n\n".to_owned();
    for (key, description) in KEYS {
        let is_on = match key {
            b'c' => has(Section::Tickets),
            b'f' => has(Section::Failcounts),
            b'n' => show.by_node,
            b'o' => has(Section::Operations),
            b'r' => show.inactive,
            b't' => show.timing,
            b'A' => has(Section::Attributes),
            b'L' => has(Section::Bans),
            b'D' => !show.sections.any(Sections::SUMMARY),
            b'R' => show.detail,
            b'b' => show.brief,
            b'm' => show.sections.any(Sections::FENCING_ALL),
            _ => false,
        };
        let _ = writeln!(text, "{} {}: \t{description}", if is_on { '*' } else { ' ' }, char::from(*key));
    }
    text + "\nPress a letter to show or hide its section, any other key to go back\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::crm_mon::options::{Action, parse};

    #[test]
    fn pressing_a_key_twice_restores_the_display() {
        let Ok(Action::Status(mut config)) = parse(&[]) else { panic!("it asks for the status") };
        let before = (help(&config), config.show.sections);
        for (key, _) in KEYS.iter().filter(|(key, _)| !b"mt".contains(key)) {
            assert!(press(&mut config, *key));
            assert_ne!(help(&config), before.0, "{}", char::from(*key));
            assert!(press(&mut config, *key));
            assert_eq!((help(&config), config.show.sections), before, "{}", char::from(*key));
        }
        assert!(!press(&mut config, b' '));
    }
}
