//! The markup of a dialog's steps.

use super::baseline;
use super::field::{Control, Field};
use super::form::{Errors, Form};
use crate::state::Tone;
use crate::{Error, Input, Outcome, widgets};
use maud::{Markup, html};
use rhapsody_api::Report;
use rhapsody_api::report::Level;
use rhapsody_cib::secrets;
use std::collections::BTreeSet;

fn frame(title: &str, body: Markup, buttons: Markup) -> Markup {
    html! {
        form novalidate autocomplete="off" autocapitalize="none" spellcheck="false" {
            h2 id="dialog-title" { (title) }
            div.body tabindex="0" role="group" aria-labelledby="dialog-title" { (body) }
            div.buttons { (buttons) }
        }
    }
}

fn close_button(label: &str) -> Markup {
    html! { button type="button" data-close { (label) } }
}

/// Passes the submitted values on to the next step.
fn hidden_fields(input: &Input, is_shown: impl Fn(&str) -> bool) -> Markup {
    let carried = input
        .iter()
        .filter(|(name, _)| !matches!(*name, "step" | "csrf" | "version" | "confirm") && !is_shown(name));
    html! { @for (name, value) in carried { input type="hidden" name=(name) value=(value); } }
}

fn general_errors(errors: &Errors) -> Markup {
    html! { @for text in errors.for_field(Errors::GENERAL) { p.notice.bad role="alert" { (text) } } }
}

fn warnings(reports: &[Report]) -> Markup {
    // `AGENT_SELF_VALIDATION_AUTO_ON_WITH_WARNINGS` only advertises an option of the command line.
    let is_shown = |report: &&Report| {
        report.severity.level == Level::Warning
            && report.message.code != "AGENT_SELF_VALIDATION_AUTO_ON_WITH_WARNINGS"
    };
    html! { @for report in reports.iter().filter(is_shown) { p.notice.warn { (report.message.message) } } }
}

pub fn failure(error: &Error) -> Markup {
    frame("This cannot be done", widgets::error(error), close_button("Close"))
}

/// Renders the first step: the fields, with their errors.
pub fn edit(form: &Form, input: &Input, errors: &Errors) -> Markup {
    let fields = |section| form.fields.iter().filter(move |field| field.section == section);
    let needs_attention =
        |field: &Field| field.value(input) != field.initial || !errors.for_field(&field.name).is_empty();
    let mut seen = BTreeSet::new();
    let body = html! {
        (general_errors(errors))
        (form.introduction)
        (hidden_fields(input, |name| matches!(name, "force" | baseline::FIELD) || form.fields.iter().any(|field| field.name == name)))
        @if let Some(fingerprint) = &form.fingerprint {
            input type="hidden" name=(baseline::FIELD) value=(fingerprint);
        }
        @for field in fields(None) { (field.render(input, errors)) }
        @for section in form.fields.iter().filter_map(|field| field.section).filter(|section| seen.insert(*section)) {
            details open[fields(Some(section)).any(needs_attention)] {
                summary { (section) }
                @for field in fields(Some(section)) { (field.render(input, errors)) }
            }
        }
    };
    let buttons = html! {
        @if form.command.is_none() { button.primary name="step" value="edit" { "Continue" } }
        @else { button.primary name="step" value="review" { @if form.fields.is_empty() { "Try again" } @else { "Review" } } }
        (close_button("Cancel"))
        @if errors.can_be_forced { label.check { input type="checkbox" name="force"; "Override these errors" } }
    };
    frame(&form.title, body, buttons)
}

/// Renders the second step: the result of the dry run, or else the submitted values, and the button that applies them.
pub fn review(
    form: &Form,
    input: &Input,
    dry_run: Option<&Outcome>,
    version: &str,
    errors: &Errors,
) -> Markup {
    let body = html! {
        (general_errors(errors))
        (hidden_fields(input, |_| false))
        input type="hidden" name="version" value=(version);
        @if input.get(baseline::FIELD).is_some_and(|opened| Some(opened) != form.fingerprint.as_deref()) {
            p.notice.warn { "Somebody changed this while you were editing it. Only the fields that you edited are saved." }
        }
        @if !form.note.is_empty() { p { (form.note) } }
        @if let Some(outcome) = dry_run { (preview(form, input, outcome)) }
        @else if !form.fields.is_empty() {
            dl.settings { @for field in &form.fields { dt { (field.label) } dd { (field.value(input)) } } }
        }
        @if form.asks_for_name {
            (Field::new("confirm", &format!("Type {} to confirm", input.text("id")), "").render(input, errors))
        }
    };
    let buttons = html! {
        button.primary.danger[form.asks_for_name] name="step" value="apply" { (form.verb) }
        @if !form.fields.is_empty() { button name="step" value="edit" { "Back" } }
        (close_button("Cancel"))
    };
    frame(&form.title, body, buttons)
}

/// Renders the predicted actions and the diff, with passwords removed.
fn preview(form: &Form, input: &Input, outcome: &Outcome) -> Markup {
    let passwords = form.fields.iter().filter(|field| field.control == Control::Password);
    let passwords = passwords
        .flat_map(|field| [field.value(input), &field.initial])
        .filter(|text| !text.is_empty())
        .map(str::to_owned)
        .collect();
    let diff: Vec<String> =
        outcome.diff.iter().map(|line| secrets::scrub(line.clone(), &passwords)).collect();
    html! {
        (warnings(&outcome.reports))
        h3 { "What the cluster would do" }
        @if outcome.actions.is_empty() { p.muted { "No resource would start, stop or move." } }
        @else { ul.plan { @for line in &outcome.actions { (action(line)) } } }
        @if !diff.is_empty() {
            details open[form.fingerprint.is_some() || outcome.actions.is_empty()] {
                summary { "Change to the configuration" }
                (widgets::diff(&diff))
            }
        }
    }
}

/// Renders an action of the transition, such as `Move vip ( n1 -> n2 )`.
fn action(line: &str) -> Markup {
    let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
    let tone = match verb {
        "Stop" | "Fence" => Tone::Bad,
        "Restart" | "Recover" | "Demote" => Tone::Warn,
        "Move" | "Migrate" => Tone::Busy,
        "Start" | "Promote" => Tone::Good,
        _ => Tone::Idle,
    };
    html! { li { span.badge.(tone) { (verb) } " " span { (rest.replace("( ", "(").replace(" )", ")").replace("->", "→")) } } }
}

/// Renders the last step. With nothing more to show, the result has `data-done`, on which the script closes the dialog
/// and shows the text.
pub fn done(form: &Form, outcome: &Outcome) -> Markup {
    let body = html! {
        // If there was a dry run, the review has already shown the warnings.
        @if !form.has_dry_run { (warnings(&outcome.reports)) }
        @if let Some(secret) = outcome.result["secret"].as_str() {
            p { "Copy the token now. It cannot be shown again." }
            pre.secret { (secret) }
        }
    };
    let title = format!("Done: {}", form.title);
    if body.0.is_empty() {
        html! { p data-done { (title) } }
    } else {
        frame(&title, body, close_button("Close"))
    }
}
