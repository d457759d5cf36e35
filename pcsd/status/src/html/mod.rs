//! Renders the status as HTML, like `crm_mon --output-as=html`. Sections and wording are those of the text, with
//! colours.

mod markup;
mod nodes;
mod summary;

use crate::lines::{self, TitledList};
use crate::show::{Section, Show};
use crate::types::Status;
use markup::{STYLE, escape, line_items, section};

/// Options of the HTML page that contains the status.
#[derive(Debug, Clone, Default)]
pub struct Page {
    pub title: Option<String>,
    /// The URL of an additional style sheet.
    pub stylesheet: Option<String>,
    /// The interval in seconds at which the browser reloads the page.
    pub refresh_s: Option<u64>,
}

impl Status {
    /// Renders a complete HTML page.
    pub fn html(&self, page: &Page, show: &Show) -> String {
        let (head, body) = (head(page), body(self, show));
        format!("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n{head}</head>\n<body>{body}</body>\n</html>\n")
    }
}

fn head(page: &Page) -> String {
    let title = escape(page.title.as_deref().unwrap_or("Cluster Status"));
    let mut html = format!("<title>{title}</title>\n<meta charset=\"utf-8\">\n");
    if let Some(seconds) = page.refresh_s {
        html += &format!("<meta http-equiv=\"refresh\" content=\"{seconds}\">\n");
    }
    html += &format!("<style>{STYLE}</style>\n");
    if let Some(url) = &page.stylesheet {
        let url = escape(url).replace('"', "&quot;");
        html += &format!("<link rel=\"stylesheet\" href=\"{url}\">\n");
    }
    html
}

fn body(status: &Status, show: &Show) -> String {
    let mut html = summary::sections(status, show);
    if show.sections.has(Section::Nodes) && !status.nodes.is_empty() {
        html += &section("Node List", &nodes::node_items(status, show));
    }
    if let Some(list) = lines::resource_section(status, show) {
        html += &list_section(&list);
    }
    // This section appears whenever it does in the text, but its items are worded differently.
    if let Some(list) = lines::attributes::section(status, show) {
        html += &section(list.title, &nodes::attribute_items(status, show));
    }
    html.extend(lines::trailing_sections(status, show).iter().map(list_section));
    html
}

fn list_section(list: &TitledList) -> String {
    section(list.title, &line_items(&list.lines))
}
