//! `cib element description`: shows or sets the description of a CIB element.

use super::{Acts, Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use rhapsody_ops::cib_elements::{DescriptionRequest, GetDescriptionRequest};
use rhapsody_ops::table;

pub const NOUN: Noun = Noun {
    name: "cib",
    verbs: &[Verb::new("element description", Acts::Cluster, &["-f", "--dry-run", "--json"], description)],
};

pub fn description(context: &mut Context, words: &[String]) -> Done {
    match words {
        [id] => {
            let request = GetDescriptionRequest { element_id: id.clone() };
            let text: String = context.run(table::CIB_ELEMENT_DESCRIPTION_GET, &request)?;
            context.text(&text)?;
        }
        [id, text] => {
            super::formats::refuse_json_for_change(context)?;
            let request = DescriptionRequest { element_id: id.clone(), description: text.clone() };
            context.change(table::CIB_ELEMENT_DESCRIPTION_SET, &request)?;
        }
        _ => return Err(usage()),
    }
    Ok(())
}
