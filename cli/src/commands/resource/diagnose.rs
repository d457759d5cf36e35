//! `resource diagnose`: prints the most likely cause of a service's failure, and then each step of a client's way.

use crate::commands::usage;
use crate::context::Context;
use crate::output::advice;
use crate::{Done, colour};
use rhapsody_requests::diagnosis::DiagnosisOf;
use rhapsody_text::printable;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [id] = words else { return Err(usage()) };
    let diagnosis = context.run(rhapsody_requests::RESOURCE_DIAGNOSE, &DiagnosisOf::new(id))?;
    if context.wants_json() {
        return context.json(&diagnosis);
    }
    diagnosis.summary.iter().for_each(|line| context.line(printable::line(line)));
    context.line("");
    for step in &diagnosis.steps {
        let (title, state) = match colour::is_for_a_person() {
            true => step.heading(),
            false => (step.title.as_str(), step.state.words()),
        };
        context.line(printable::line(&format!("{title}: {state}")));
        for line in step.lines.iter().map(|line| format!("  {line}")) {
            // Only this step advises commands. A quoted line of a log must stay as it is.
            let line = if step.id == "placement" { advice::in_text(context, &line) } else { line };
            context.line(printable::line(&line));
        }
    }
    Ok(())
}
