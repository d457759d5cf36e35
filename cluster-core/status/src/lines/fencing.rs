//! Formats the fencing history with the wording of `crm_mon` and `stonith_admin`.

use super::{Line, Titled};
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
            self.write_technical(event, &mut text)
        } else {
            self.write_sentence(event, &mut text)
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
        if let Some(at) = event.completed {
            let _ = write!(text, " at {}", words::iso_date(at));
        }
    }

    fn write_technical(self, event: &FenceEvent, text: &mut String) {
        let state = state_word(event.state);
        let _ = write!(text, " {state}: ");
        if let Some(delegate) = &event.delegate {
            let _ = write!(text, "delegate={delegate}, ");
        }
        let _ = write!(text, "client={}, origin={}", event.client, event.origin);
        if let Some(at) = event.completed {
            let label = if self.last { format!("last-{state}") } else { "completed".to_owned() };
            let _ = write!(text, ", {label}='{}'", words::iso_date(at));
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
    let is_later_success = |other: &&FenceEvent| {
        other.state == FenceState::Success
            && (&other.target, &other.action) == (&event.target, &event.action)
            && other.completed > event.completed
    };
    history.iter().find(is_later_success).filter(|_| event.state == FenceState::Failed)
}

/// The line that ends a listing of the fencing history, such as "3 events found".
pub fn fencings_found(count: usize) -> String {
    format!("{count} event{} found", if count == 1 { "" } else { "s" })
}

/// The newest event for each combination of target, action and state. `history` must be sorted newest first.
pub fn newest_fencings(history: &[FenceEvent]) -> Vec<&FenceEvent> {
    let kind = |event: &FenceEvent| (event.target.clone(), event.action.clone(), event.state);
    let mut newest: Vec<&FenceEvent> = Vec::new();
    for event in history {
        if !newest.iter().any(|other| kind(other) == kind(event)) {
            newest.push(event);
        }
    }
    newest
}

pub(super) fn sections(status: &Status, show: &Show) -> Vec<Titled> {
    let shows = |section| show.sections.has(section);
    let history = &status.fencing;
    let listed = if show.every_fencing { history.iter().collect() } else { newest_fencings(history) };
    let succeeded = shows(Section::FencingSucceeded);
    let wording = FenceWords { technical: show.detail, last: !succeeded };
    let list = |title, states: &[FenceState]| {
        let events = listed.iter().filter(|event| states.contains(&event.state));
        let lines: Vec<Line> = events.map(|event| Line::new(wording.tell(event, history))).collect();
        (!lines.is_empty()).then_some(Titled { title, lines })
    };
    let pending = shows(Section::FencingPending);
    let failed = shows(Section::FencingFailed).then(|| list("Failed Fencing Actions", &[FenceState::Failed]));
    let rest = match (succeeded, pending) {
        (true, true) => list("Fencing History", &[FenceState::Pending, FenceState::Success]),
        (true, false) => list("Fencing History", &[FenceState::Success]),
        (false, true) => list("Pending Fencing Actions", &[FenceState::Pending]),
        (false, false) => None,
    };
    failed.flatten().into_iter().chain(rest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected texts are Pacemaker's output for the same events.
    #[test]
    fn events_are_formatted_as_in_pacemaker() {
        let event = |action: &str, state, delegate: Option<&str>, completed| FenceEvent {
            target: "n2".into(),
            action: action.into(),
            state,
            client: "stonith_admin.162".into(),
            origin: "n1".into(),
            delegate: delegate.map(str::to_owned),
            completed,
            reason: None,
        };
        let history = [
            event("reboot", FenceState::Pending, None, None),
            event("off", FenceState::Success, Some("a human"), Some(90)),
            event("reboot", FenceState::Success, Some("n1"), Some(60)),
            event("reboot", FenceState::Failed, Some("n1"), Some(30)),
        ];
        let formatted = |technical, last| {
            history
                .iter()
                .map(|event| FenceWords { technical, last }.tell(event, &history))
                .collect::<Vec<_>>()
        };
        let date = |at| words::iso_date(at);
        assert_eq!(
            formatted(false, true)[..2],
            [
                "reboot of n2 for stonith_admin.162@n1 last pending".to_owned(),
                format!(
                    "turning off of n2 by a human for stonith_admin.162@n1 last successful at {}",
                    date(90)
                ),
            ]
        );
        assert_eq!(
            formatted(true, false)[2..],
            [
                format!(
                    "reboot of n2 successful: delegate=n1, client=stonith_admin.162, origin=n1, completed='{}'",
                    date(60)
                ),
                format!(
                    "reboot of n2 failed: delegate=n1, client=stonith_admin.162, origin=n1, completed='{}' \
                     (a later attempt from n1 succeeded)",
                    date(30)
                ),
            ]
        );
        assert!(formatted(true, true)[3].contains("last-failed='"));
        assert_eq!(newest_fencings(&history).len(), 4);
    }
}
