//! Every change takes the same steps: a form, a review of its dry run, and then the command.
//!
//! The server keeps nothing between the steps. Each request has all values, and `step` says what to do with them.

mod actions;
mod baseline;
mod check;
mod field;
mod form;
mod objects;
mod primitive;
mod render;
mod settings;
mod spec;

use crate::{Context, Error, Input, Mode, Reply};
use form::{Command, Errors, Form};

/// The content of the dialog `name` after this submission.
pub fn dialog(context: &Context, name: &str, input: &Input) -> Reply {
    let input = &baseline::edits(input);
    match build(context, name, input) {
        Ok(form) => advance(context, &form, input),
        Err(error) => Reply::new(error.status, render::failure(&error)),
    }
}

fn build(context: &Context, name: &str, input: &Input) -> Result<Form, Error> {
    if !context.session.may_write {
        return Err(Error::refused(
            403,
            format!("The user {} may not change the cluster.", context.session.user),
        ));
    }
    match name {
        "resource" => primitive::resource(context, input),
        "fence-device" => primitive::fence_device(context, input),
        "group" => objects::group(context, input),
        "clone" => objects::clone(context, input),
        "constraint" => objects::constraint(context, input),
        "check" => Ok(check::form(input)),
        "properties" => settings::properties(context, input),
        "level" => settings::add_level(context, input),
        "delete-level" => settings::delete_level(context, input.text("id")),
        _ => actions::form(context, name, input),
    }
}

/// Performs the requested `step`: `edit`, `review` or `apply`. A form without fields begins with the review.
fn advance(context: &Context, form: &Form, input: &Input) -> Reply {
    let edit = |status, errors: &Errors| Reply::new(status, render::edit(form, input, errors));
    let step = input.non_empty("step").unwrap_or(if form.fields.is_empty() { "review" } else { "edit" });
    let Some(command) = form.command.as_ref().filter(|_| step != "edit") else {
        return edit(200, &form.errors);
    };
    let errors = form.validate(input);
    if !errors.is_empty() {
        return edit(422, &errors);
    }
    let reply = if step == "apply" {
        apply(context, form, command, input)
    } else {
        review(context, form, command, input, 200, &errors)
    };
    reply.unwrap_or_else(|error| edit(error.status, &form.assign_errors(&error.reports, input)))
}

/// Makes the dry run, and renders the review with this HTTP status and these errors.
fn review(
    context: &Context,
    form: &Form,
    command: &Command,
    input: &Input,
    status: u16,
    errors: &Errors,
) -> Result<Reply, Error> {
    let dry_run = || context.backend.run(command.name, command.params.clone(), Mode::DryRun);
    let outcome = form.has_dry_run.then(dry_run).transpose()?;
    if let Some(outcome) = outcome.as_ref().filter(|_| input.get("force").is_none())
        && outcome.reports.iter().any(form::is_agent_objection)
    {
        return Err(Error { status: 422, reports: outcome.reports.clone() });
    }
    let version = context.cluster().map_or("", |cluster| cluster.version);
    Ok(Reply::new(status, render::review(form, input, outcome.as_ref(), version, errors)))
}

/// Runs the command. If the configuration has changed since the review (status 412), shows a new review instead.
fn apply(context: &Context, form: &Form, command: &Command, input: &Input) -> Result<Reply, Error> {
    if form.asks_for_name && input.text("confirm").trim() != input.text("id") {
        let errors = Errors::at("confirm", format!("This is not '{}'.", input.text("id")));
        return review(context, form, command, input, 422, &errors);
    }
    let mode =
        if form.has_dry_run { Mode::RunIfVersion(input.text("version").to_owned()) } else { Mode::Run };
    match context.backend.run(command.name, command.params.clone(), mode) {
        Err(error) if error.status == 412 => {
            let text = "The configuration has changed since your review, so nothing was done. This is the new preview.";
            review(context, form, command, input, 412, &Errors::at(Errors::GENERAL, text.to_owned()))
        }
        outcome => Ok(Reply::new(200, render::done(form, &outcome?))),
    }
}
