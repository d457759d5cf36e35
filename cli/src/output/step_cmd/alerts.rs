//! The commands for steps that create alerts and their recipients.

use crate::output::cmd::quote;
use crate::output::command_line::CommandLine;
use rhapsody_ops::alert;

pub fn create_alert(request: &alert::Request) -> CommandLine {
    let line = CommandLine::new("-- alert create")
        .option("path", request.path.as_ref())
        .option("id", request.alert_id.as_ref());
    with_alert_description(line, request.description.as_deref())
        .keyword_pairs("options", &request.instance_attribute_dict)
        .keyword_pairs("meta", &request.meta_attribute_dict)
}

pub fn add_recipient(request: &alert::RecipientRequest) -> CommandLine {
    let line = CommandLine::new("-- alert recipient add")
        .word(&request.alert_id)
        .option("value", request.recipient_value.as_ref())
        .option("id", request.recipient_id.as_ref());
    with_alert_description(line, request.description.as_deref())
        .keyword_pairs("options", &request.instance_attribute_dict)
        .keyword_pairs("meta", &request.meta_attribute_dict)
}

/// Unlike [`CommandLine::option`], this puts the quotes around the value alone.
fn with_alert_description(line: CommandLine, description: Option<&str>) -> CommandLine {
    match description {
        Some(text) => line.raw(&format!("description={}", quote(text))),
        None => line,
    }
}
