//! Authorizes the reading of events, and removes secrets from them.

use crate::acl_filter;
use crate::commands::{Ctx, Done, cib};
use rhapsody_api::core::{Event, EventData};
use rhapsody_api::messages;
use rhapsody_cib::secrets;
use rhapsody_ops::cib_diff::masked;
use serde_json::Value;
use std::collections::BTreeSet;

/// The secrets of the configuration that one user must not see.
#[derive(Default)]
pub struct EventFilter(BTreeSet<String>);

impl EventFilter {
    /// Builds the user's filter. Events cover the whole CIB, so this fails if the ACLs hide a part of it.
    pub async fn for_user(ctx: &Ctx) -> Done<EventFilter> {
        if ctx.user.is_superuser() {
            return Ok(EventFilter::default());
        }
        let mut whole = cib::whole(ctx).await?;
        let visible = acl_filter::for_user(&ctx.app, &ctx.user, whole.clone());
        if visible.is_none_or(|visible| acl_filter::elements(&visible) < acl_filter::elements(&whole)) {
            return Err(ctx.stop(messages::not_authorized_to_see_log(&ctx.user.name)));
        }
        let knows_secrets = acl_filter::knows_secrets(&ctx.app, &ctx.user);
        Ok(EventFilter(if knows_secrets { BTreeSet::new() } else { secrets::hide(&mut whole) }))
    }

    pub fn apply(&self, event: &mut Event) {
        mask_attribute(event);
        let fields = event.fields.as_object_mut().into_iter().flat_map(|fields| fields.iter_mut());
        // Other fields are names and keywords, which programs compare.
        let free_text = fields.filter_map(|(name, value)| match (name.as_str(), value) {
            ("reason" | "exit_reason" | "stderr" | "value", Value::String(text)) => Some(text),
            _ => None,
        });
        for text in free_text.chain([&mut event.text]) {
            *text = secrets::scrub(std::mem::take(text), &self.0);
        }
    }
}

/// Masks the value of a secret node attribute for every user, because events end up in other systems' logs. It decides
/// by the attribute's name, so it also covers values that have left the CIB. Returns whether the event changed.
pub fn mask_attribute(event: &mut Event) -> bool {
    let EventData::Attribute { node, name, value: Some(value), .. } = event.data() else { return false };
    let shown = masked(&name, &value);
    if shown == value {
        return false;
    }
    event.text = format!("{name} of {node} is {shown} now");
    event.set_data(EventData::Attribute { node, name, value: Some(shown), threshold: None });
    true
}

#[test]
fn secret_attributes_are_masked_by_their_name() {
    let shown = |name: &str, value: &str| {
        let (code, text) = ("attribute".to_owned(), format!("{name} of n1 is {value} now"));
        let fields = serde_json::json!({"node": "n1", "name": name, "value": value});
        let mut event = Event { number: 1, wall_ms: 0, mono_ms: 0, code, text, fields };
        EventFilter::default().apply(&mut event);
        assert!(event.text.contains(event.fields["value"].as_str().unwrap()));
        event.text
    };
    assert_eq!(shown("repl_password", "1"), "repl_password of n1 is **** now");
    assert_eq!(shown("source", "pg://joe:tiger@db"), "source of n1 is pg://joe:****@db now");
    assert_eq!(shown("pingd", "100"), "pingd of n1 is 100 now");
}
