//! Reads and changes transient node attributes and the attributes of tickets, with Pacemaker's tools.

use super::tools::{self, Tool};
use crate::{AttributeUpdate, Result, TicketValues};
use rhapsody_reports::core::{AttributeValue, PRIVATE, REPORT_FAILURE};
use rhapsody_xml::Document;

/// The values of an attribute, on one node or on all.
pub async fn query(name: String, node: Option<String>) -> Result<Vec<AttributeValue>> {
    let tool = Tool::new("attrd_updater", &["--query", "--all", "--output-as=xml"]).option("--name", &name);
    let output = tool.output().await?;
    // The tool fails if no node has the attribute.
    if !output.is_success() && output.stdout.contains("does not exist") {
        return Ok(Vec::new());
    }
    let response = tools::parse_xml(&output.success()?)?;
    Ok(values_in(&response, &name, node.as_deref()))
}

fn values_in(response: &Document, name: &str, node: Option<&str>) -> Vec<AttributeValue> {
    let mut values = Vec::new();
    for element in response.descendants(response.root()) {
        if let Some(host) = response.attr(element, "host")
            && node.is_none_or(|node| node.eq_ignore_ascii_case(host))
        {
            let value = response.attr(element, "value").filter(|value| !value.is_empty()).map(str::to_owned);
            values.push(AttributeValue { node: host.to_owned(), name: name.to_owned(), value });
        }
    }
    values
}

/// Sets or deletes an attribute. The embedded core's [`REPORT_FAILURE`] attribute becomes `crm_resource --fail`.
pub async fn set(update: AttributeUpdate) -> Result<()> {
    let AttributeUpdate { node, name, value, dampen_ms } = update;
    let tool = match name.strip_prefix(REPORT_FAILURE) {
        Some(resource) => Tool::new("crm_resource", &["--fail"]).option("--resource", resource),
        None => Tool::new("attrd_updater", &[])
            .option("--name", &name)
            .flag("--delete", value.is_none())
            .optional("--update", value)
            .flag("--private", dampen_ms == Some(PRIVATE))
            .optional("--delay", dampen_ms.filter(|ms| *ms != PRIVATE).map(|ms| format!("{ms}ms"))),
    };
    tool.optional("--node", node).run().await
}

/// Updates the attributes of a ticket, one at a time. Without `values`, the ticket's state is removed.
pub async fn set_ticket(ticket: String, values: Option<TicketValues>) -> Result<()> {
    let crm_ticket = || Tool::new("crm_ticket", &["--force"]).option("--ticket", &ticket);
    let Some(values) = values else { return crm_ticket().flag("--cleanup", true).run().await };
    for (name, value) in values {
        let tool = match value {
            Some(value) => crm_ticket().option("--set-attr", name).option("--attr-value", value),
            None => crm_ticket().option("--delete-attr", name),
        };
        tool.run().await?;
    }
    Ok(())
}
