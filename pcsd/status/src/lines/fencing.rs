//! Formats the fencing history with the wording of `crm_mon` and `stonith_admin`.

use super::{Line, TitledList};
use crate::show::{Section, Show};
use crate::types::Status;
use crate::words;
use rhapsody_protocol::{FenceEvent, FenceState};
use std::fmt::Write;

/// Options for formatting a fencing event.
#[derive(Debug, Clone, Copy, Default)]
pub struct FenceWords {
    /// `delegate=n1, client=..., origin=n1` instead of a sentence.
    pub technical: bool,
    /// Labels the event as the last of its kind, because earlier ones are not shown.
    pub last: bool,
}

impl FenceWords {
    /// Formats `event`. For a failure, `history` is searched for a later successful attempt.
    pub fn tell(self, event: &FenceEvent, history: &[FenceEvent]) -> String {
        let action = match event.action.as_str() {
            "on" => "unfencing",
            "off" => "turning off",
            other => other,
        };
        let mut text = format!("{action} of {}", event.target);
        if self.technical {
            self.write_technical(event, &mut text);
        } else {
            self.write_sentence(event, &mut text);
        }
        if let Some(later) = later_success(event, history) {
            let _ = write!(text, " (a later attempt from {} succeeded)", later.origin);
        }
        text
    }

    fn write_sentence(self, event: &FenceEvent, text: &mut String) {
        if let Some(delegate) = &event.delegate {
            let _ = write!(text, " by {delegate}");
        }
        let last = if self.last { "last " } else { "" };
        let _ = write!(text, " for {}@{} {last}{}", event.client, event.origin, state_word(event.state));
        if let Some(time) = event.completed {
            let _ = write!(text, " at {}", words::iso_date(time));
        }
    }

    fn write_technical(self, event: &FenceEvent, text: &mut String) {
        let state = state_word(event.state);
        let _ = write!(text, " {state}: ");
        if let Some(delegate) = &event.delegate {
            let _ = write!(text, "delegate={delegate}, ");
        }
        let _ = write!(text, "client={}, origin={}", event.client, event.origin);
        if let Some(time) = event.completed {
            let label = if self.last { format!("last-{state}") } else { "completed".to_owned() };
            let _ = write!(text, ", {label}='{}'", words::iso_date(time));
        }
    }
}

fn state_word(state: FenceState) -> &'static str {
    match state {
        FenceState::Pending => "pending",
        FenceState::Success => "successful",
        FenceState::Failed => "failed",
    }
}

/// If `event` has failed, a later successful attempt of the same action on the same target.
fn later_success<'a>(event: &FenceEvent, history: &'a [FenceEvent]) -> Option<&'a FenceEvent> {
    if event.state != FenceState::Failed {
        return None;
    }
    history.iter().find(|other| {
        other.state == FenceState::Success
            && is_same_request(other, event)
            && other.completed > event.completed
    })
}

fn is_same_request(a: &FenceEvent, b: &FenceEvent) -> bool {
    a.target == b.target && a.action == b.action
}

/// The line that ends a listing of the fencing history, such as "3 events found".
pub fn fencings_found(count: usize) -> String {
    format!("{} found", super::count(count, "event"))
}

/// The newest event for each combination of target, action and state. `history` must be sorted newest first.
pub fn newest_fencings(history: &[FenceEvent]) -> Vec<&FenceEvent> {
    let mut newest: Vec<&FenceEvent> = Vec::new();
    for event in history {
        if !newest.iter().any(|newer| is_same_request(newer, event) && newer.state == event.state) {
            newest.push(event);
        }
    }
    newest
}

/// The failed events, and then the others. Pending events have their own section only if successful ones are hidden.
pub(super) fn sections(status: &Status, show: &Show) -> Vec<TitledList> {
    let history = &status.fencing;
    let listed = if show.every_fencing { history.iter().collect() } else { newest_fencings(history) };
    let shows_succeeded = show.sections.has(Section::FencingSucceeded);
    let shows_pending = show.sections.has(Section::FencingPending);
    let wording = FenceWords { technical: show.detail, last: !shows_succeeded };
    let section = |title, states: &[FenceState]| {
        let events = listed.iter().filter(|event| states.contains(&event.state));
        TitledList::unless_empty(title, events.map(|event| Line::new(wording.tell(event, history))).collect())
    };
    let mut sections = Vec::new();
    if show.sections.has(Section::FencingFailed) {
        sections.extend(section("Failed Fencing Actions", &[FenceState::Failed]));
    }
    sections.extend(match (shows_succeeded, shows_pending) {
        (true, true) => section("Fencing History", &[FenceState::Pending, FenceState::Success]),
        (true, false) => section("Fencing History", &[FenceState::Success]),
        (false, true) => section("Pending Fencing Actions", &[FenceState::Pending]),
        (false, false) => None,
    });
    sections
}

/// The expected texts are Pacemaker's output for the same events.
#[cfg(test)]
mod tests {
    use super::*;

    fn event(action: &str, state: FenceState, delegate: Option<&str>, completed: Option<i64>) -> FenceEvent {
        FenceEvent {
            target: "n2".into(),
            action: action.into(),
            state,
            client: "stonith_admin.162".into(),
            origin: "n1".into(),
            delegate: delegate.map(str::to_owned),
            completed,
            reason: None,
        }
    }

    fn history() -> [FenceEvent; 4] {
        [
            event("reboot", FenceState::Pending, None, None),
            event("off", FenceState::Success, Some("a human"), Some(90)),
            event("reboot", FenceState::Success, Some("n1"), Some(60)),
            event("reboot", FenceState::Failed, Some("n1"), Some(30)),
        ]
    }

    fn formatted(wording: FenceWords) -> [String; 4] {
        let history = history();
        history.each_ref().map(|event| wording.tell(event, &history))
    }

    #[test]
    fn events_are_sentences_by_default() {
        let [pending, confirmed, ..] = formatted(FenceWords { technical: false, last: true });
        assert_eq!(pending, "reboot of n2 for stonith_admin.162@n1 last pending");
        let time = words::iso_date(90);
        assert_eq!(
            confirmed,
            format!("turning off of n2 by a human for stonith_admin.162@n1 last successful at {time}")
        );
    }

    #[test]
    fn the_technical_form_lists_fields_and_mentions_a_later_success() {
        let [.., succeeded, failed] = formatted(FenceWords { technical: true, last: false });
        let fields = |time| {
            let time = words::iso_date(time);
            format!("delegate=n1, client=stonith_admin.162, origin=n1, completed='{time}'")
        };
        assert_eq!(succeeded, format!("reboot of n2 successful: {}", fields(60)));
        assert_eq!(
            failed,
            format!("reboot of n2 failed: {} (a later attempt from n1 succeeded)", fields(30))
        );
    }

    #[test]
    fn the_time_of_the_last_event_of_its_kind_is_labelled_with_the_state() {
        let [.., failed] = formatted(FenceWords { technical: true, last: true });
        assert!(failed.contains("last-failed='"), "{failed}");
    }

    #[test]
    fn events_that_differ_in_action_or_state_are_all_kept() {
        assert_eq!(newest_fencings(&history()).len(), 4);
    }
}
