//! Counts a check's consecutive results. The state is saved in a file between monitors.

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct State {
    /// Whether the check has failed `fall` times in a row, and has not passed `rise` times in a row since.
    pub is_down: bool,
    /// The number of consecutive failures, or of consecutive passes while the check is down.
    streak: u32,
    /// The value of the node attribute `#check-failing-ID`, such as `2/3 HTTP status 503`; empty without a failure.
    pub notice: String,
    /// Whether the node attributes reflect this state.
    pub is_published: bool,
}

/// The numbers of consecutive failures (`fall`) and passes (`rise`) that change the state.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub fall: u32,
    pub rise: u32,
}

impl State {
    /// Parses the state file. A damaged one yields the default state.
    pub fn parse(text: &str) -> State {
        State::try_parse(text).unwrap_or_default()
    }

    fn try_parse(text: &str) -> Option<State> {
        // The notice is last, because it may contain spaces.
        let mut fields = text.splitn(4, ' ');
        Some(State {
            is_down: fields.next()?.parse().ok()?,
            streak: fields.next()?.parse().ok()?,
            is_published: fields.next()?.parse().ok()?,
            notice: fields.next()?.to_owned(),
        })
    }

    /// The content of the state file.
    pub fn to_text(&self) -> String {
        format!("{} {} {} {}", self.is_down, self.streak, self.is_published, self.notice)
    }

    /// The state after `fall` failures.
    pub fn down(reason: &str, fall: u32) -> State {
        State { is_down: true, notice: format!("{fall}/{fall} {reason}"), ..State::default() }
    }

    /// Whether one more failure makes it `fall` in a row.
    pub fn is_one_from(&self, fall: u32) -> bool {
        !self.is_down && self.streak == fall - 1
    }

    /// The state after one more result.
    pub fn after(&self, result: &Result<(), String>, Limits { fall, rise }: Limits) -> State {
        let streak = self.streak.saturating_add(1);
        let mut next = match result {
            // Keep the first reason, because each change of the attribute would start the scheduler.
            Err(_) if self.is_down => State { streak: 0, ..self.clone() },
            Err(reason) if streak >= fall => State::down(reason, fall),
            Err(reason) => State { streak, notice: format!("{streak}/{fall} {reason}"), ..State::default() },
            Ok(()) if self.is_down && streak < rise => State { streak, ..self.clone() },
            Ok(()) => State::default(),
        };
        next.is_published = self.is_published && next.is_down == self.is_down && next.notice == self.notice;
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes one character for each result, `x` for a failure and `.` for a pass. Returns `D` for each result after
    /// which the check is down, and `.` for the others.
    fn downs(results: &str) -> String {
        let mut state = State::default();
        let mut downs = String::new();
        for result in results.chars() {
            let result = if result == 'x' { Err("no answer".to_owned()) } else { Ok(()) };
            state = State::parse(&state.after(&result, Limits { fall: 3, rise: 2 }).to_text());
            downs.push(if state.is_down { 'D' } else { '.' });
        }
        downs
    }

    #[test]
    fn only_results_in_a_row_count() {
        assert_eq!(downs("xx.xx.xx"), "........");
        assert_eq!(downs("xxxx.x..x"), "..DDDDD..");
    }

    #[test]
    fn only_a_change_needs_publishing() {
        let limits = Limits { fall: 2, rise: 1 };
        let healthy = State { is_published: true, ..State::default() };
        assert_eq!(healthy.after(&Ok(()), limits), healthy);
        let failed = healthy.after(&Err("HTTP status 503".to_owned()), limits);
        assert_eq!((failed.notice.as_str(), failed.is_published), ("1/2 HTTP status 503", false));
    }

    #[test]
    fn a_damaged_file_yields_the_default_state() {
        assert_eq!(State::parse("true many"), State::default());
    }
}
