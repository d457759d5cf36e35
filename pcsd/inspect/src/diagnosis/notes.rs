//! What the steps have seen, and which of it is the most likely cause.

use rhapsody_requests::diagnosis::{DiagnosedCause, Diagnosis, DiagnosisState, DiagnosisStep};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Step {
    Placement,
    Address,
    Listener,
    Answer,
    Room,
    Logs,
}

/// Each step with its id, its title for scripts, and its name in the list of what was not examined.
const STEPS: [(Step, &str, &str, &str); 6] = [
    (Step::Placement, "placement", "The cluster has placed it", "its placement"),
    (Step::Address, "address", "One machine has its address", "its address"),
    (Step::Listener, "listener", "Something listens there", "its sockets"),
    (Step::Answer, "answer", "It answers", "whether it answers"),
    (Step::Room, "room", "It has room", "its space and limits"),
    (Step::Logs, "logs", "Its own last words", "its logs"),
];

/// How much a note explains. The best explanation comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Weight {
    /// An observed fault that is enough to fail clients.
    Cause,
    /// It would fail clients, but it is inferred, or may be intended.
    Guess,
    /// An observed failure that has a cause of its own.
    Symptom,
    /// Sound services have this too. It is offered only beside a failure.
    Hint,
    /// The step cannot tell. Nothing is blamed.
    Doubt,
    /// An observation that speaks for the step.
    Sound,
    /// The heading of lines from a failed run. They are no fault of the present, unless there is one.
    Quoted,
    /// Background, which says nothing about the step.
    Detail,
    /// A part that was left out, with the reason.
    Skipped,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Note {
    pub step: Step,
    pub weight: Weight,
    /// A sentence without its full stop.
    pub text: String,
    /// What the summary says instead. Its step has that in other lines.
    #[serde(skip)]
    pub summary: Option<String>,
}

impl Note {
    fn in_summary(&self) -> &str {
        self.summary.as_ref().unwrap_or(&self.text)
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Notes(pub Vec<Note>);

impl Notes {
    pub fn add(&mut self, step: Step, weight: Weight, text: impl Into<String>) {
        self.add_with_summary(step, weight, text.into(), None);
    }

    pub fn add_with_summary(&mut self, step: Step, weight: Weight, text: String, summary: Option<String>) {
        let note = Note { step, weight, text, summary };
        if !self.0.contains(&note) {
            self.0.push(note);
        }
    }

    pub fn has_failure(&self) -> bool {
        self.0.iter().any(|note| matches!(note.weight, Weight::Cause | Weight::Symptom))
    }

    /// A service that starts or stops lacks its address and its sockets for a moment, so those prove nothing then.
    pub fn doubt_the_way(&mut self) {
        let is_on_way = |note: &&mut Note| matches!(note.step, Step::Address | Step::Listener | Step::Answer);
        for note in self.0.iter_mut().filter(is_on_way) {
            note.weight = note.weight.max(Weight::Doubt);
        }
    }

    pub fn conclude(mut self, resource: &str) -> Diagnosis {
        let mut diagnosis = Diagnosis {
            resource: resource.to_owned(),
            steps: STEPS.iter().map(|(step, id, title, _)| self.describe(*step, id, title)).collect(),
            ..Default::default()
        };
        let has_failure = self.has_failure();
        // A service's own error says more than the output of its agent.
        self.0.sort_by_key(|note| {
            let is_second = note.weight == Weight::Hint && note.step != Step::Logs;
            (note.weight, is_second, note.summary.is_none() || note.weight > Weight::Symptom, note.step)
        });
        let limit = if has_failure { Weight::Hint } else { Weight::Guess };
        let blamed: Vec<&Note> = self.0.iter().filter(|note| note.weight <= limit).collect();
        let Some((first, others)) = blamed.split_first() else {
            diagnosis.summary = self.without_cause(resource, &diagnosis.steps);
            return diagnosis;
        };
        let mut cause =
            DiagnosedCause { step: STEPS[first.step as usize].1.to_owned(), ..Default::default() };
        (cause.text, cause.is_guess) = (first.in_summary().to_owned(), first.weight == Weight::Guess);
        diagnosis.summary.push(match first.weight {
            Weight::Cause => format!("Most likely cause: {}", first.in_summary()),
            Weight::Guess => format!("Most likely cause (a guess): {}", first.in_summary()),
            _ => format!("Failure: {}", first.in_summary()),
        });
        // A guess needs the failure that it explains, and a failure needs something that explains it.
        let second = match first.weight {
            Weight::Guess => others.iter().find(|note| note.weight == Weight::Symptom).or(others.first()),
            Weight::Symptom => others.iter().find(|note| note.weight == Weight::Hint).or(others.first()),
            _ if first.step == Step::Placement => {
                others.iter().find(|note| note.weight != Weight::Symptom).or(others.first())
            }
            _ => others.iter().find(|note| note.weight != Weight::Hint),
        };
        diagnosis.summary.extend(second.map(|note| match note.weight {
            Weight::Guess | Weight::Hint => format!("Perhaps related (a guess): {}", note.in_summary()),
            _ => format!("Also seen: {}", note.in_summary()),
        }));
        diagnosis.cause = Some(cause);
        diagnosis
    }

    fn describe(&self, step: Step, id: &str, title: &str) -> DiagnosisStep {
        let notes = || self.0.iter().filter(move |note| note.step == step);
        let has = |weights: &[Weight]| notes().any(|note| weights.contains(&note.weight));
        let mut described = DiagnosisStep::default();
        (described.id, described.title) = (id.to_owned(), title.to_owned());
        described.state = if has(&[Weight::Cause, Weight::Symptom]) {
            DiagnosisState::Failed
        } else if has(&[Weight::Guess, Weight::Doubt])
            || (has(&[Weight::Hint, Weight::Quoted]) && self.has_failure())
        {
            DiagnosisState::Inconclusive
        } else if has(&[Weight::Sound, Weight::Hint, Weight::Quoted]) {
            DiagnosisState::Sound
        } else {
            DiagnosisState::NotExamined
        };
        let line = |note: &Note| match note.weight {
            Weight::Guess => format!("A guess: {}", note.text),
            Weight::Skipped => format!("Not examined: {}", note.text),
            _ => note.text.clone(),
        };
        described.lines = notes().map(line).collect();
        described
    }

    fn without_cause(&self, resource: &str, steps: &[DiagnosisStep]) -> Vec<String> {
        let mut left_out = Vec::new();
        for ((step, _, _, name), described) in STEPS.iter().zip(steps) {
            let is_partial = self.0.iter().any(|note| note.step == *step && note.weight == Weight::Skipped);
            match described.state {
                DiagnosisState::NotExamined => left_out.push((*name).to_owned()),
                DiagnosisState::Inconclusive => left_out.push(format!("{name} (inconclusive)")),
                _ if is_partial => left_out.push(format!("{name} (in part)")),
                _ => {}
            }
        }
        left_out.push(
            "names, routes and firewalls outside the cluster, and the contents of its answers".to_owned(),
        );
        let remark = self.0.iter().filter(|it| it.weight == Weight::Doubt).find_map(|it| it.summary.as_ref());
        let remark = remark.map(|text| format!(" {text}.")).unwrap_or_default();
        vec![
            format!("No cause was found. That does not prove that {resource} serves its clients.{remark}"),
            format!("Not examined: {}.", left_out.join("; ")),
        ]
    }
}

/// Words a time in the past.
pub fn ago(seconds: i64) -> String {
    match seconds.max(0) {
        seconds @ ..120 => format!("{seconds} s ago"),
        seconds @ ..7200 => format!("{} min ago", seconds / 60),
        seconds @ ..172_800 => format!("{} h ago", seconds / 3600),
        seconds => format!("{} days ago", seconds / 86_400),
    }
}

pub fn size(bytes: u64) -> String {
    match bytes {
        ..0x10_0000 => format!("{} KiB", bytes >> 10),
        0x10_0000..0x2_8000_0000 => format!("{} MiB", bytes >> 20),
        _ => format!("{} GiB", bytes >> 30),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conclude(notes: &[(Step, Weight, &str)]) -> Diagnosis {
        let mut all = Notes::default();
        notes.iter().for_each(|(step, weight, text)| all.add(*step, *weight, *text));
        all.conclude("web")
    }

    #[test]
    fn a_cause_comes_before_the_failure_that_it_explains() {
        let notes = [(Step::Answer, Weight::Symptom, "no answer"), (Step::Room, Weight::Cause, "full")];
        assert_eq!(conclude(&notes).summary, ["Most likely cause: full", "Also seen: no answer"]);
        let diagnosis = conclude(&[notes[0], (Step::Logs, Weight::Guess, "a line")]);
        assert_eq!(diagnosis.summary, ["Most likely cause (a guess): a line", "Also seen: no answer"]);
        assert!(diagnosis.cause.unwrap().is_guess);
    }

    #[test]
    fn hints_and_doubts_alone_blame_nothing() {
        let hint = (Step::Logs, Weight::Hint, "a line");
        let diagnosis =
            conclude(&[hint, (Step::Answer, Weight::Doubt, "403"), (Step::Room, Weight::Sound, "")]);
        assert!(diagnosis.cause.is_none() && diagnosis.summary[0].contains("does not prove"));
        assert!(diagnosis.summary[1].contains("its sockets; whether it answers (inconclusive); names"));
        let diagnosis = conclude(&[hint, (Step::Answer, Weight::Symptom, "502")]);
        assert_eq!(diagnosis.summary, ["Failure: 502", "Perhaps related (a guess): a line"]);
    }
}
