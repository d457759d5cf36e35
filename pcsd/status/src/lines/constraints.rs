//! The "Tickets" and "Negative Location Constraints" sections.

use super::nodes::display_name_of;
use super::{Line, TitledList};
use crate::show::Show;
use crate::types::{Ban, Status, Ticket};
use crate::words;
use std::fmt::Write;

const STANDBY_MARK: &str = " [standby]";

pub(super) fn tickets(status: &Status) -> Option<TitledList> {
    let lines = status.tickets.iter().map(|ticket| Line::new(ticket.told()));
    TitledList::unless_empty("Tickets", lines.collect())
}

pub(super) fn bans(status: &Status, show: &Show) -> Option<TitledList> {
    let lines = status.bans.iter().map(|ban| Line::new(ban.told(&display_name_of(status, &ban.node, show))));
    TitledList::unless_empty("Negative Location Constraints", lines.collect())
}

impl Ticket {
    /// Formats the ticket as a line of `crm_ticket --list`.
    pub fn told(&self) -> String {
        let state = if self.granted { "granted" } else { "revoked" };
        let standby = if self.standby { STANDBY_MARK } else { "" };
        let mut text = format!("{}\t{state}{standby}", self.id);
        if let Some(time) = self.last_granted {
            // Padding aligns the times in a column.
            let padding = " ".repeat(STANDBY_MARK.len() - standby.len());
            let _ = write!(text, "{padding} last-granted='{}'", words::date(time));
        }
        text
    }
}

impl Ban {
    /// Formats the ban. `node` is the node's name as it should be displayed.
    pub fn told(&self, node: &str) -> String {
        let role = if self.promoted_only { "in Promoted role " } else { "" };
        format!("{}\tprevents {} from running {role}on {node}", self.id, self.resource)
    }
}
