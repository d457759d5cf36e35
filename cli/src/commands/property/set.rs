//! `property set` and `property unset`: change cluster properties.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Pairs};
use rhapsody_ops::property::set::Request;
use rhapsody_ops::table;

pub fn set(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    set_properties(context, grammar::pairs(words)?)
}

pub fn unset(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    // An empty value removes the property.
    let mut properties = Pairs::new();
    for word in words {
        if properties.insert(word.clone(), String::new()).is_some() {
            return Err(Failure::Message(format!("duplicate property: '{word}'")));
        }
    }
    set_properties(context, properties)
}

fn set_properties(context: &mut Context, cluster_properties: Pairs) -> Done {
    let force_flags = context.force_flags();
    context.change(table::CLUSTER_PROPERTY_SET_PROPERTIES, &Request { cluster_properties, force_flags })
}
