//! One labelled control of a form.

use super::form::Errors;
use crate::Input;
use maud::{Markup, html};

#[derive(Default, PartialEq)]
pub enum Control {
    #[default]
    Text,
    Password,
    Lines,
    Select(Vec<String>),
    /// Free text with completions.
    Suggest(Vec<String>),
}

#[derive(Default)]
pub struct Field {
    /// In the form of an object, the path into its spec: `score`, `meta.priority`.
    pub name: String,
    pub label: String,
    pub help: String,
    /// The value that applies if the field is empty.
    pub default: Option<String>,
    /// The value that the field has when the form is opened.
    pub initial: String,
    pub required: bool,
    pub control: Control,
    /// The title of the folded section that it is in, if any.
    pub section: Option<&'static str>,
}

impl Field {
    pub fn new(name: &str, label: &str, help: &str) -> Field {
        Field { name: name.to_owned(), label: label.to_owned(), help: help.to_owned(), ..Field::default() }
    }

    pub fn required(self) -> Field {
        Field { required: true, ..self }
    }

    pub fn lines(self) -> Field {
        Field { control: Control::Lines, ..self }
    }

    pub fn select(self, options: &[&str]) -> Field {
        Field {
            control: Control::Select(options.iter().map(|option| (*option).to_owned()).collect()),
            ..self
        }
    }

    pub fn default_is(self, default: &str) -> Field {
        Field { default: Some(default.to_owned()), ..self }
    }

    /// Puts the field into a section that is collapsed at first.
    pub fn folded(self, section: &'static str) -> Field {
        Field { section: Some(section), ..self }
    }

    /// The option's name as reports give it, without a prefix such as `meta.`.
    pub fn key(&self) -> &str {
        self.name.split_once('.').map_or(&self.name, |(_, key)| key)
    }

    /// Returns the submitted value, or else the initial one.
    pub fn value<'a>(&'a self, input: &'a Input) -> &'a str {
        input.get(&self.name).unwrap_or(&self.initial)
    }

    pub fn render(&self, input: &Input, errors: &Errors) -> Markup {
        let (name, value, errors) = (&self.name, self.value(input), errors.for_field(&self.name));
        let (id, notes, list) = (format!("field-{name}"), format!("notes-{name}"), format!("list-{name}"));
        let invalid = (!errors.is_empty()).then_some("true");
        html! {
            div.field {
                div { label for=(id) { (self.label) } @if self.required { " " span.tag { "required" } } }
                @if let Control::Select(options) = &self.control {
                    select id=(id) name=(name) required[self.required] aria-invalid=[invalid] aria-describedby=(notes) {
                        option value="" { @if let Some(default) = &self.default { "Default: " (default) } }
                        @for option in options { option value=(option) selected[option == value] { (option) } }
                        @if !value.is_empty() && options.iter().all(|option| option != value) {
                            option value=(value) selected { (value) }
                        }
                    }
                } @else if self.control == Control::Lines || value.contains('\n') {
                    // Browsers drop the first line break of a text area.
                    textarea id=(id) name=(name) rows=(value.lines().count().clamp(3, 10)) required[self.required]
                        aria-invalid=[invalid] aria-describedby=(notes) { "\n" (value) }
                } @else {
                    @let is_secret = self.control == Control::Password;
                    input id=(id) name=(name) value=(value) placeholder=[&self.default] required[self.required]
                        type=[is_secret.then_some("password")] autocomplete=[is_secret.then_some("new-password")]
                        list=[matches!(self.control, Control::Suggest(_)).then_some(&list)]
                        aria-invalid=[invalid] aria-describedby=(notes);
                    @if let Control::Suggest(options) = &self.control {
                        datalist id=(list) { @for option in options { option value=(option) {} } }
                    }
                }
                div id=(notes) { @for error in errors { p.error { (error) } } small { (self.help) } }
            }
        }
    }
}
