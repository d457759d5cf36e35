//! The results of a check in a row. They are kept in a file between its monitors.

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct State {
    /// It has failed `fall` times in a row, and not passed `rise` times in a row since.
    pub is_down: bool,
    /// Failures in a row, or while it is down, passes in a row.
    streak: u32,
    /// The value of the attribute that shows the failures; empty without any.
    pub notice: String,
    /// The cluster's attributes have this state.
    pub is_published: bool,
}

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub fall: u32,
    pub rise: u32,
}

impl State {
    /// Without failures, and with nothing to publish.
    pub fn sound() -> State {
        State { is_published: true, ..State::default() }
    }

    /// A damaged file counts as no failures.
    pub fn parse(text: &str) -> State {
        let read = || {
            let mut fields = text.splitn(4, ' ');
            Some(State {
                is_down: fields.next()?.parse().ok()?,
                streak: fields.next()?.parse().ok()?,
                is_published: fields.next()?.parse().ok()?,
                notice: fields.next()?.to_owned(),
            })
        };
        read().unwrap_or_default()
    }

    pub fn text(&self) -> String {
        format!("{} {} {} {}", self.is_down, self.streak, self.is_published, self.notice)
    }

    pub fn after(&self, result: &Result<(), String>, Limits { fall, rise }: Limits) -> State {
        let streak = self.streak.saturating_add(1);
        let (is_down, streak, notice) = match result {
            // The first reason stays, so that a check that is down does not keep the scheduler busy.
            Err(_) if self.is_down => (true, 0, self.notice.clone()),
            Err(reason) if streak >= fall => (true, 0, format!("{fall}/{fall} {reason}")),
            Err(reason) => (false, streak, format!("{streak}/{fall} {reason}")),
            Ok(()) if self.is_down && streak < rise => (true, streak, self.notice.clone()),
            Ok(()) => (false, 0, String::new()),
        };
        let is_published = self.is_published && (is_down, &notice) == (self.is_down, &self.notice);
        State { is_down, streak, notice, is_published }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `x` is a failure. Returns `D` for each result after which the check is down.
    fn downs(results: &str) -> String {
        let mut state = State::default();
        let next = |result| {
            let result = if result == 'x' { Err("no answer".to_owned()) } else { Ok(()) };
            state = State::parse(&state.after(&result, Limits { fall: 3, rise: 2 }).text());
            if state.is_down { 'D' } else { '.' }
        };
        results.chars().map(next).collect()
    }

    #[test]
    fn only_results_in_a_row_count() {
        assert_eq!(downs("xx.xx.xx"), "........");
        assert_eq!(downs("xxxx.x..x"), "..DDDDD..");
    }

    #[test]
    fn only_a_change_needs_publishing() {
        let limits = Limits { fall: 2, rise: 1 };
        let sound = State::sound();
        assert_eq!(sound.after(&Ok(()), limits), sound);
        let failed = sound.after(&Err("HTTP status 503".to_owned()), limits);
        assert_eq!((failed.notice.as_str(), failed.is_published), ("1/2 HTTP status 503", false));
        assert_eq!(State::parse("true many"), State::default());
    }
}
