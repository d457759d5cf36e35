//! Messages about switching between engines.

use crate::Message;
use crate::code::{self, Code};
use std::fmt::Display;

fn engine_message(code: Code, engine: impl Display + Copy, text: String) -> Message {
    Message::new(code, text).with("engine", engine.to_string())
}

pub fn engine_switch_refused(engine: impl Display + Copy, reason: &str) -> Message {
    engine_message(code::ENGINE_SWITCH_REFUSED, engine, format!("Cannot switch to {engine}: {reason}"))
        .with("reason", reason)
}

pub fn engine_switch_caveat(engine: impl Display + Copy, text: String) -> Message {
    engine_message(code::ENGINE_SWITCH_CAVEAT, engine, text)
}

pub fn engine_switch_possible(engine: impl Display + Copy) -> Message {
    engine_message(
        code::ENGINE_SWITCH_POSSIBLE,
        engine,
        format!("All checks passed. The switch to {engine} would take these steps:"),
    )
}

pub fn engine_switch_step(
    engine: impl Display + Copy,
    number: usize,
    count: usize,
    description: &str,
) -> Message {
    engine_message(code::ENGINE_SWITCH_STEP, engine, format!("[{number}/{count}] {description}"))
        .with("step", number)
}

pub fn engine_switch_unfinished(engine: impl Display + Copy, previous: impl Display + Copy) -> Message {
    let text = format!(
        "The switch is not finished, and resources may be unmanaged. Run 'rhapsody cluster engine switch {engine}' to continue, \
         or 'rhapsody cluster engine switch {previous}' to go back"
    );
    engine_message(code::ENGINE_SWITCH_UNFINISHED, engine, text)
}

pub fn engine_switch_in_progress(consequence: &str) -> Message {
    let text = format!(
        "An engine switch is in progress, and {consequence}. Repeat this when the switch has ended; \
         'rhapsody cluster engine' shows how to finish an interrupted one"
    );
    Message::new(code::ENGINE_SWITCH_IN_PROGRESS, text)
}

pub fn engine_in_use(engine: impl Display + Copy) -> Message {
    engine_message(code::ENGINE_IN_USE, engine, format!("The cluster runs on the {engine} engine"))
}

pub fn needs_pacemaker_engine(subject: &str, feature: &str) -> Message {
    let text = format!(
        "{subject} will not run: {feature} need the Pacemaker engine; see 'rhapsody cluster engine --help'"
    );
    Message::new(code::NEEDS_PACEMAKER_ENGINE, text).with("feature", feature)
}
