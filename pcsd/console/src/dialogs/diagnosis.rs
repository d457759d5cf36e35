//! The diagnosis of a resource. It is a dialog, because a page would repeat it with each refresh.

use super::render;
use crate::state::Tone;
use crate::{Context, Reply, http_status};
use maud::html;
use rhapsody_requests::diagnosis::{Diagnosis, DiagnosisOf, DiagnosisState};

pub fn dialog(context: &Context, id: &str) -> Reply {
    let Diagnosis { cause, summary, steps, .. } =
        match context.query(rhapsody_requests::RESOURCE_DIAGNOSE, &DiagnosisOf::new(id)) {
            Ok(diagnosis) => diagnosis,
            Err(error) => return Reply::new(error.status, render::failure(&error)),
        };
    let tone = |state| match state {
        DiagnosisState::Sound => Tone::Good,
        DiagnosisState::Failed => Tone::Bad,
        DiagnosisState::Inconclusive => Tone::Warn,
        _ => Tone::Idle,
    };
    let body = html! {
        @for (index, line) in summary.iter().enumerate() {
            @if index == 0 && cause.is_some() { p.notice.bad { (line) } } @else { p { (line) } }
        }
        @for step in &steps {
            @let (title, state) = step.heading();
            h3 { (title) " " span.badge.(tone(step.state)) { (state) } }
            ul.diagnosis { @for line in &step.lines { li { (line) } } }
        }
    };
    Reply::new(
        http_status::OK,
        render::frame(&format!("Diagnosis of {id}"), body, render::close_button("Close")),
    )
}
