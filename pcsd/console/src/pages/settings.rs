//! Cluster properties and fencing levels.

use super::Page;
use crate::widgets::{button, commas, resource_link, table};
use crate::{Context, Error, levels};
use maud::html;
use rhapsody_ops::cib_diff::masked;
use rhapsody_ops::objects::Kind;

pub fn page(context: &Context) -> Result<Page, Error> {
    let cib = context.cluster()?.cib;
    let properties = html! {
        @for (name, pair) in Kind::Property.elements(cib) {
            tr data-key=(name) {
                td { b { (name) } @if let Some(setting) = rhapsody_options::property(name) { small { (setting.meaning) } } }
                td { code { (masked(name, cib.attr(pair, "value").unwrap_or_default())) } }
            }
        }
    };
    let levels = html! {
        @for level in levels::all(cib) {
            tr data-key=(level.id) {
                td { (level.target_text()) }
                td { (level.index) }
                td { (commas(level.devices.iter().map(|id| resource_link(id)))) }
                td { div.buttons { (button(context, "Delete", "delete-level", &[("id", &level.id)])) } }
            }
        }
    };
    let content = html! {
        div.heading {
            h1 { "Settings" }
            div.buttons {
                (button(context, "Add fencing level", "level", &[]))
                (button(context, "Edit properties", "properties", &[]))
            }
        }
        section.card #properties { h2 { "Properties" } (table("Properties", &["Name", "Value"], properties)) }
        section.card #levels {
            h2 { "Fencing levels" }
            (table("Fencing levels", &["Target", "Level", "Devices", ""], levels))
        }
    };
    Ok(Page { title: "Settings".to_owned(), content })
}
