//! The description of a dialog, and the assignment of errors to its fields.

use super::baseline;
use super::field::Field;
use crate::Input;
use maud::Markup;
use rhapsody_api::Report;
use rhapsody_ops::Call;
use rhapsody_ops::work::ForceFlags;
use serde::Serialize;
use serde_json::Value;

/// The API command that a form runs, with its request.
pub struct Command {
    pub name: &'static str,
    pub params: Value,
}

#[derive(Default)]
pub struct Form {
    pub title: String,
    /// The label of the button that runs the command.
    pub verb: &'static str,
    /// Shown above the fields.
    pub introduction: Markup,
    /// A consequence that the dry run does not show.
    pub note: &'static str,
    pub fields: Vec<Field>,
    /// `None` if the form only leads to another form.
    pub command: Option<Command>,
    pub has_dry_run: bool,
    /// The user must type the `id` to confirm.
    pub asks_for_name: bool,
    /// The request has [`force_flags`], so the form may offer to override errors.
    pub takes_force: bool,
    /// The [`baseline`] of a form that edits something which exists.
    pub fingerprint: Option<String>,
    pub errors: Errors,
}

/// Error messages, each for one field or for the form as a whole.
#[derive(Default, Clone)]
pub struct Errors {
    by_field: Vec<(String, String)>,
    /// Whether every error can be overridden, so that the form offers to do so.
    pub can_be_forced: bool,
}

impl Errors {
    /// The field name for errors that belong to no field.
    pub const GENERAL: &str = "";

    pub fn at(field: &str, text: String) -> Errors {
        Errors { by_field: vec![(field.to_owned(), text)], can_be_forced: false }
    }

    pub fn add(&mut self, field: &str, text: String) {
        self.by_field.push((field.to_owned(), text));
    }

    pub fn for_field(&self, field: &str) -> Vec<&str> {
        self.by_field.iter().filter(|(name, _)| name == field).map(|(_, text)| text.as_str()).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.by_field.is_empty()
    }
}

/// Whether the report says that an agent rejects its parameters. That is only a warning on the command line, but a form
/// treats it as an error, because it can ask for a correction.
pub fn is_agent_objection(report: &Report) -> bool {
    report.message.code == "AGENT_SELF_VALIDATION_RESULT"
}

/// Returns `FORCE` if the user has chosen to override errors.
pub fn force_flags(input: &Input) -> ForceFlags {
    Vec::from_iter(input.get("force").map(|_| "FORCE")).into()
}

impl Form {
    pub fn new<R: Serialize, T>(title: String, verb: &'static str, call: Call<R, T>, request: &R) -> Form {
        let declaration =
            rhapsody_rest::declaration(call.name).or(rhapsody_ops::table::declaration(call.name));
        Form {
            title,
            verb,
            command: Some(Command { name: call.name, params: call.params(request) }),
            has_dry_run: declaration.is_some_and(|declaration| declaration.preview),
            ..Form::default()
        }
    }

    pub fn note(self, note: &'static str) -> Form {
        Form { note, ..self }
    }

    pub fn forceable(self) -> Form {
        Form { takes_force: true, ..self }
    }

    /// Sets fields whose initial values come from the configuration.
    pub fn editing(mut self, fields: Vec<Field>, input: &Input) -> Form {
        baseline::add_conflicts(&fields, input, &mut self.errors);
        Form { fingerprint: Some(baseline::fingerprint(&fields)), fields, ..self }
    }

    /// Makes the user confirm the action by typing the object's id.
    pub fn destructive(self) -> Form {
        Form { asks_for_name: true, ..self }
    }

    /// Returns the form's errors, plus one for each required field that is empty. An agent's required parameters are
    /// left to the command, which also accepts their deprecated alternatives.
    pub fn validate(&self, input: &Input) -> Errors {
        let mut errors = self.errors.clone();
        for field in
            self.fields.iter().filter(|field| field.required && !field.name.starts_with("parameters."))
        {
            if field.value(input).trim().is_empty() {
                errors.add(&field.name, "This is required.".to_owned());
            }
        }
        errors
    }

    /// Attaches the errors of a failed command to the fields that they concern.
    pub fn assign_errors(&self, reports: &[Report], input: &Input) -> Errors {
        let mut errors = Errors { can_be_forced: self.takes_force, ..Errors::default() };
        for report in reports.iter().filter(|report| report.is_error() || is_agent_objection(report)) {
            errors.can_be_forced &= report.severity.force_code.is_some() || is_agent_objection(report);
            for field in self.fields_of(report, input) {
                errors.add(field, report.message.message.clone());
            }
        }
        errors
    }

    /// The fields that a report names, or else the only one whose value it quotes.
    fn fields_of(&self, report: &Report, input: &Input) -> Vec<&str> {
        fn strings(value: &Value) -> impl Iterator<Item = &str> {
            value.as_array().into_iter().flatten().chain([value]).filter_map(Value::as_str)
        }
        let matching = |test: &dyn Fn(&Field) -> bool| -> Vec<&str> {
            // A description is free text, and often repeats the name.
            self.fields
                .iter()
                .filter(|field| field.name != "description" && test(field))
                .map(|field| field.name.as_str())
                .collect()
        };
        let payload = &report.message.payload;
        let names: Vec<&str> = ["option_name", "option_names"]
            .iter()
            .filter_map(|key| payload.get(*key))
            .flat_map(strings)
            .collect();
        let named = matching(&|field| names.contains(&field.key()));
        if !named.is_empty() {
            return named;
        }
        let values: Vec<&str> =
            payload.values().flat_map(strings).filter(|value| !value.is_empty()).collect();
        let words: Vec<&str> = report
            .message
            .message
            .split(|c: char| c.is_whitespace() || "'\"[](),=".contains(c))
            .filter(|word| !word.is_empty())
            .collect();
        // In order: the payload has the field's value, the payload has one of its words, the message has its value.
        let guesses = [
            matching(&|field| values.contains(&field.value(input))),
            matching(&|field| field.value(input).split([' ', '\n', '=']).any(|word| values.contains(&word))),
            matching(&|field| words.contains(&field.value(input))),
        ];
        // Many agents do not say which parameter they reject.
        let edited = matching(&|field| {
            is_agent_objection(report)
                && field.name.starts_with("parameters.")
                && field.value(input) != field.initial
        });
        let fallback = if edited.is_empty() { vec![Errors::GENERAL] } else { edited };
        guesses.into_iter().find(|fields| fields.len() == 1).unwrap_or(fallback)
    }
}
