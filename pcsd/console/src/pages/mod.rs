//! The pages, by path. None of them changes anything.

mod board;
mod configurations;
mod failovers;
mod graph;
mod lists;
mod log;
mod node;
mod overview;
mod placement;
mod resource;
mod settings;
mod units;

use crate::widgets::{self, button};
use crate::{Context, Error, Input, Reply, layout};
use maud::{Markup, html};

struct Page {
    title: String,
    content: Markup,
}

/// Renders the page at `path`, or an error page. `/ui/recent` is only a fragment, which the overview includes.
pub fn page(context: &Context, path: &str, query: &Input) -> Reply {
    let (section, page) = match path {
        "/" | "/ui" | "/ui/" => ("Overview", overview::page(context)),
        "/ui/node" => ("Overview", node::page(context, query.text("id"))),
        "/ui/resources" => ("Resources", lists::resources(context)),
        "/ui/resource" => ("Resources", resource::page(context, query.text("id"))),
        "/ui/constraints" => ("Constraints", lists::constraints(context)),
        "/ui/settings" => ("Settings", settings::page(context)),
        "/ui/failovers" => ("History", failovers::page(context)),
        "/ui/failures" => ("History", log::failures(context)),
        "/ui/changes" => ("History", log::changes(context)),
        "/ui/log" => ("History", log::page(context)),
        "/ui/configurations" => ("History", configurations::page(context, query)),
        "/ui/tokens" => ("Tokens", lists::tokens(context)),
        "/ui/recent" => return Reply::new(200, log::recent(context)),
        _ => ("", Err(Error::not_found("page", path))),
    };
    let (status, page) =
        page.map_or_else(|error| (error.status, error_page(context, &error)), |page| (200, page));
    Reply::new(status, layout::frame(context, section, &page.title, page.content))
}

fn error_page(context: &Context, error: &Error) -> Page {
    let title = match error.status {
        403 => "Not permitted".to_owned(),
        404 => "Not found".to_owned(),
        503 => format!("The cluster is not available on {}", context.node),
        _ => "This page cannot be shown".to_owned(),
    };
    let content = html! {
        h1 { (title) }
        (widgets::error(error))
        @if error.status == 503 {
            p { "Other nodes may still run the cluster. Each has its own console." }
            div.buttons {
                (button(context, "Start node", "start-node", &[("id", context.node)]))
                a href="/ui/log" { "Read the log" }
            }
        }
    };
    Page { title, content }
}

/// Puts `content` under the tabs of the History section. `title` is the current tab.
fn history_page(title: &str, content: Markup) -> Page {
    let content = html! {
        h1 { "History" }
        nav.tabs aria-label="History" {
            @for tab in ["Failovers", "Failures", "Changes", "Configurations", "Log"] {
                a href={ "/ui/" (tab.to_lowercase()) } aria-current=[(tab == title).then_some("page")] { (tab) }
            }
        }
        (content)
    };
    Page { title: title.to_owned(), content }
}
