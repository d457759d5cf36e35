//! Checks the section `quorum`. Its `device` is checked by [`Conf::witness_problem`](crate::Conf::witness_problem).

use super::Checker;
use crate::Settings;
use crate::section::{NO_LINE, Pair};
use crate::settings::parse_bool;

const BOOLEANS: [&str; 6] = [
    "two_node",
    "wait_for_all",
    "last_man_standing",
    "auto_tie_breaker",
    "allow_downscale",
    "expected_votes_tracking",
];
const POSITIVE_NUMBERS: [&str; 2] = ["expected_votes", "last_man_standing_window"];

impl Checker<'_> {
    pub(super) fn check_quorum(&mut self) {
        let settings = self.conf.settings();
        self.check_provider();
        self.check_quorum_values();
        self.check_quorum_combinations(&settings);
        self.check_tie_breaker_nodes(&settings);
    }

    fn check_provider(&mut self) {
        match self.conf.pair("quorum", "provider") {
            Some(Pair { value: "corosync_votequorum", .. }) => {}
            Some(Pair { value, line, .. }) => {
                let message = format!("the quorum provider `{value}` is not known; use corosync_votequorum");
                self.error(line, message);
            }
            None if self.uses_discovery => {}
            None => {
                let message = "without `provider: corosync_votequorum` in the section `quorum` \
                               every node counts as quorate";
                self.warn(NO_LINE, message.into());
            }
        }
    }

    fn check_quorum_values(&mut self) {
        for key in BOOLEANS {
            if let Some(Pair { value, line, .. }) = self.conf.pair("quorum", key)
                && parse_bool(value).is_none()
            {
                self.error(line, format!("`{key}` must be 0 or 1, it is `{value}`"));
            }
        }
        for key in POSITIVE_NUMBERS {
            if let Some(Pair { value, line, .. }) = self.conf.pair("quorum", key)
                && !value.parse::<u32>().is_ok_and(|number| number > 0)
            {
                self.error(line, format!("`{key}` must be a number above 0, it is `{value}`"));
            }
        }
    }

    fn check_quorum_combinations(&mut self, settings: &Settings) {
        let node_count = settings.nodes.len();
        if let Some(Pair { value: "1", line, .. }) = self.conf.pair("quorum", "two_node")
            && !self.uses_discovery
            && node_count != 2
        {
            self.warn(line, format!("`two_node` is for two nodes and is ignored with {node_count}"));
        }
        if settings.quorum.last_man_standing && !settings.quorum.wait_for_all {
            let line = self.line_of("quorum", "last_man_standing");
            self.warn(line, "`last_man_standing` should go with `wait_for_all: 1`".into());
        }
    }

    fn check_tie_breaker_nodes(&mut self, settings: &Settings) {
        let Some(Pair { value, line, .. }) = self.conf.pair("quorum", "auto_tie_breaker_node") else {
            return;
        };
        if matches!(value, "lowest" | "highest") {
            return;
        }
        for id in value.split_whitespace() {
            let is_listed = id.parse().is_ok_and(|id| settings.node_by_id(id).is_some());
            if !is_listed {
                let message =
                    format!("`auto_tie_breaker_node` names `{id}`, which is no nodeid of this file");
                self.error(line, message);
            }
        }
    }
}
