//! Reads and writes the specs of alerts, with their recipients.

use super::{Target, attribute_updates, attributes, description};
use crate::alert;
use crate::resource::create::Attributes;
use crate::resource::tree;
use crate::work::{Stop, Work};
use rhapsody_cib::{Cib, secrets};
use rhapsody_reports::messages;
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An alert's filter of events (`select`) is not a part of its spec, and stays as it is.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AlertSpec {
    /// The program that is run for each event.
    path: String,
    description: Option<String>,
    /// Passed to the program as environment variables.
    #[serde(default)]
    parameters: Attributes,
    /// Meta attributes, such as `timeout`.
    #[serde(default)]
    meta: Attributes,
    /// The program is run once for each. Their order has no effect.
    #[serde(default)]
    recipients: Vec<RecipientSpec>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RecipientSpec {
    /// Only in a request. Without it, a recipient is recognised by its `value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    /// An address or a file, as the program expects it.
    value: String,
    description: Option<String>,
    #[serde(default)]
    parameters: Attributes,
    #[serde(default)]
    meta: Attributes,
}

pub(super) fn read(cib: &Cib, alert: Element) -> AlertSpec {
    AlertSpec {
        path: cib.attr(alert, "path").unwrap_or_default().to_owned(),
        description: description(cib, alert),
        parameters: attributes(cib, alert, "instance_attributes"),
        meta: attributes(cib, alert, "meta_attributes"),
        recipients: cib
            .children_named(alert, "recipient")
            .map(|element| read_recipient(cib, element))
            .collect(),
    }
}

fn read_recipient(cib: &Cib, recipient: Element) -> RecipientSpec {
    RecipientSpec {
        id: None,
        value: cib.attr(recipient, "value").unwrap_or_default().to_owned(),
        description: description(cib, recipient),
        parameters: attributes(cib, recipient, "instance_attributes"),
        meta: attributes(cib, recipient, "meta_attributes"),
    }
}

pub(super) fn write(work: &mut Work<'_>, target: &Target<'_>, spec: AlertSpec) -> Result<(), Stop> {
    // An update would take an empty path as "unchanged".
    if spec.path.is_empty() {
        return work.stop(messages::required_options_are_missing("", &["path"]));
    }
    let current = target.existing.map(|alert| read(&work.cib, alert)).unwrap_or_default();
    let request = alert::Request {
        alert_id: Some(target.id.to_owned()),
        path: Some(spec.path),
        instance_attribute_dict: attribute_updates(&current.parameters, &spec.parameters),
        meta_attribute_dict: attribute_updates(&current.meta, &spec.meta),
        description: Some(spec.description.unwrap_or_default()),
    };
    if target.existing.is_some() {
        alert::update(work, request)?;
    } else {
        alert::create(work, request)?;
    }
    write_recipients(work, target, spec.recipients)
}

fn has_value(cib: &Cib, recipient: Element, spec: &RecipientSpec) -> bool {
    let is_meant = |value: &str| value == spec.value || secrets::is_shown_as("", value, &spec.value);
    cib.attr(recipient, "value").is_some_and(is_meant)
}

/// Makes `specs` the recipients of the alert. Existing recipients are matched by id, or else by value.
fn write_recipients(work: &mut Work<'_>, target: &Target<'_>, specs: Vec<RecipientSpec>) -> Result<(), Stop> {
    let cib = &work.cib;
    let mut unmatched: Vec<Element> =
        target.existing.into_iter().flat_map(|alert| cib.children_named(alert, "recipient")).collect();
    let take_match = |spec: &RecipientSpec| {
        let position = unmatched.iter().position(|recipient| match &spec.id {
            Some(id) => *id == tree::id(cib, *recipient),
            None => has_value(cib, *recipient, spec),
        });
        position.map(|position| unmatched.remove(position))
    };
    let matches: Vec<Option<Element>> = specs.iter().map(take_match).collect();
    // The others go first, because a new recipient may have the value of one of them.
    let recipient_id_list = unmatched.into_iter().map(|recipient| tree::id(cib, recipient)).collect();
    alert::remove_recipient(work, alert::RemoveRecipientRequest { recipient_id_list })?;
    for (spec, existing) in specs.into_iter().zip(matches) {
        let current = existing.map(|recipient| read_recipient(&work.cib, recipient)).unwrap_or_default();
        let keeps_value = existing.is_some_and(|recipient| has_value(&work.cib, recipient, &spec));
        let request = alert::RecipientRequest {
            alert_id: target.id.to_owned(),
            recipient_id: existing.map(|recipient| tree::id(&work.cib, recipient)).or(spec.id),
            recipient_value: (!keeps_value).then_some(spec.value),
            instance_attribute_dict: attribute_updates(&current.parameters, &spec.parameters),
            meta_attribute_dict: attribute_updates(&current.meta, &spec.meta),
            description: Some(spec.description.unwrap_or_default()),
            allow_same_value: target.flags.force(),
        };
        if existing.is_some() {
            alert::update_recipient(work, request)?;
        } else {
            alert::add_recipient(work, request)?;
        }
    }
    Ok(())
}
