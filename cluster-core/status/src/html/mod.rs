//! Renders the status as HTML, like `crm_mon --output-as=html`. Sections and wording are those of the text, with
//! colours.

mod nodes;
mod summary;

use crate::lines::{self, Line, State, Titled, history_sections, node_attributes, resource_section};
use crate::show::{Section, Show};
use crate::types::{NodeAttributes, Status};

/// Options of the HTML page that contains the status.
#[derive(Debug, Clone, Default)]
pub struct Page {
    pub title: Option<String>,
    /// The URL of an additional style sheet.
    pub stylesheet: Option<String>,
    /// The interval in seconds at which the browser reloads the page.
    pub refresh_s: Option<u64>,
}

const STYLE: &str = ".bold { font-weight: bold }
.online { color: green }
.offline { color: red }
.maint { color: blue }
.standby { color: blue }
.health_red { color: red }
.health_yellow { color: GoldenRod }
.rsc-failed { color: red }
.rsc-failure-ignored { color: DarkGreen }
.rsc-managed { color: blue }
.rsc-multiple { color: orange }
.rsc-ok { color: green }
.warning { color: red; font-weight: bold }";

impl Status {
    /// Renders a complete HTML page.
    pub fn html(&self, page: &Page, show: &Show) -> String {
        let title = escape(page.title.as_deref().unwrap_or("Cluster Status"));
        let mut html = format!(
            "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<title>{title}</title>\n<meta charset=\"utf-8\">\n"
        );
        if let Some(seconds) = page.refresh_s {
            html += &format!("<meta http-equiv=\"refresh\" content=\"{seconds}\">\n");
        }
        html += &format!("<style>{STYLE}</style>\n");
        if let Some(address) = &page.stylesheet {
            html +=
                &format!("<link rel=\"stylesheet\" href=\"{}\">\n", escape(address).replace('"', "&quot;"));
        }
        html += "</head>\n<body>";
        html += &summary::html(self, show);
        if show.sections.has(Section::Nodes) && !self.nodes.is_empty() {
            html += &section("Node List", &nodes::html(self, show));
        }
        if let Some(list) = resource_section(self, show) {
            html += &titled(&list);
        }
        if node_attributes(self, show).is_some() {
            let nodes = self.node_attributes.iter().map(|node| attributes(self, node, show));
            html += &section("Node Attributes", &nodes.collect::<String>());
        }
        html += &history_sections(self, show).iter().map(titled).collect::<String>();
        html + "</body>\n</html>\n"
    }
}

fn section(title: &str, items: &str) -> String {
    format!("<h2>{title}</h2>\n<ul>\n{items}</ul>\n")
}

fn titled(list: &Titled) -> String {
    section(list.title, &items(&list.lines))
}

fn items(lines: &[Line]) -> String {
    lines.iter().map(item).collect()
}

fn item(line: &Line) -> String {
    let text = escape(&line.text);
    let class = match line.state {
        State::Plain => "",
        State::Good => "rsc-ok",
        State::Failed => "rsc-failed",
        State::Unmanaged => "rsc-managed",
        State::Multiple => "rsc-multiple",
        State::FailureIgnored => "rsc-failure-ignored",
    };
    match &line.below {
        // The parts of the only replica have no heading of their own.
        Some(below) if text.is_empty() => items(below),
        Some(below) => {
            // In HTML, a node's heading omits the "Node:" prefix.
            let heading = text.strip_prefix("Node: ").map_or(text.clone(), |node| format!("{node}:"));
            format!("<li>\n<h3>{heading}</h3>\n<ul>\n{}</ul>\n</li>\n", items(below))
        }
        None if class.is_empty() => format!("<li>{text}</li>\n"),
        None => format!("<li>{}</li>\n", span(class, &line.text)),
    }
}

fn attributes(status: &Status, node: &NodeAttributes, show: &Show) -> String {
    use lines::Connectivity;
    let attribute = |attribute: &crate::types::Attribute| {
        let text = format!("{}: {}", attribute.name, attribute.value);
        match attribute.connectivity() {
            None => format!("<li>{}</li>\n", escape(&text)),
            Some(Connectivity::Full) => format!("<li>{}</li>\n", span("", &text)),
            Some(Connectivity::Lost) => {
                format!("<li>{}{}</li>\n", span("", &text), span("bold", "(connectivity is lost)"))
            }
            Some(Connectivity::Degraded(expected)) => {
                let note = format!("(connectivity is degraded -- expected {expected})");
                format!("<li>{}{}</li>\n", span("", &text), span("bold", &note))
            }
        }
    };
    let list: String = node.attributes.iter().map(attribute).collect();
    let name = escape(&lines::nodes::display_name_of(status, &node.node, show));
    format!("<li>\n<h3>{name}:</h3>\n<ul>\n{list}</ul>\n</li>\n")
}

/// Escapes `text` and wraps it in a `span`. An empty `class` adds no attribute.
fn span(class: &str, text: &str) -> String {
    let class = if class.is_empty() { String::new() } else { format!(" class=\"{class}\"") };
    format!("<span{class}>{}</span>", escape(text))
}

fn escape(text: &str) -> String {
    rhapsody_text::printable::line(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
