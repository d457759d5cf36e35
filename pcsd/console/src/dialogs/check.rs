//! The dialog that adds a health check to a resource. The check is itself a resource, so the usual dialogs edit and
//! delete it.

use super::field::Field;
use super::form::{Form, force_flags};
use crate::Input;
use rhapsody_ops::resource::check::CheckRequest;
use rhapsody_ops::table;

const REACTION_RESTART: &str = "Restart this resource";
const REACTION_STEER: &str = "Check every node, and keep this resource on one that passes";

pub fn form(input: &Input) -> Form {
    let (id, steers) = (input.text("id"), input.text("reaction") == REACTION_STEER);
    let optional = |name, label, help| Field::new(name, label, help).folded("More options");
    let options = vec![
        Field::new("url", "URL", "Such as http://127.0.0.1:8080/health. Give a URL, a port or a command."),
        Field::new("port", "TCP port", "On 127.0.0.1."),
        Field::new("command", "Command", "It must exit with 0. No shell is used."),
        optional("status", "HTTP status", "").default_is("200 to 399"),
        optional("text", "Text", "The answer must contain it."),
        optional("interval", "Interval", "").default_is("10s, or 2s on every node"),
        optional("timeout", "Timeout", "Of one attempt.").default_is("5s"),
        optional("fall", "Failures in a row", "Fewer are tolerated.").default_is("3"),
        optional("rise", "Passes in a row", "Only for a check on every node.").default_is("2"),
        optional(
            "weight",
            "Weight",
            "Only for a check on every node: a score for passing, instead of a ban.",
        ),
    ];
    let values = options.iter().map(|field| (field.name.clone(), field.value(input).trim().to_owned()));
    let request =
        CheckRequest::new(id, values.filter(|(_, value)| !value.is_empty()).collect(), force_flags(input));
    let reaction =
        Field::new("reaction", "When it fails", "").select(&[REACTION_RESTART, REACTION_STEER]).required();
    let fields =
        [Field { initial: REACTION_RESTART.to_owned(), ..reaction }].into_iter().chain(options).collect();
    let call = if steers { table::RESOURCE_CHECK_STEER } else { table::RESOURCE_CHECK_ADD };
    Form { fields, ..Form::new(format!("Add a check to {id}"), "Add", call, &request).forceable() }
}
