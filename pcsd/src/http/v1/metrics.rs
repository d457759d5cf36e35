//! `/metrics`: the names and labels of ha_cluster_exporter, so that its dashboards work, and our own as `rhapsody_*`.

use super::dispatch::{Call, HandlerResult};
use super::events::Hub;
use super::route::Route;
use super::view::{self, View};
use crate::admission::{self, header_text};
use crate::link_silence::{self, Silence};
use axum::http::header;
use indexmap::IndexMap;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::metrics::{counter::Counter, family::Family, gauge::Gauge};
use prometheus_client::registry::Registry;
use rhapsody_api::messages;
use rhapsody_cib::Score;
use rhapsody_engine::LinkState;
use rhapsody_status::{Entry, Instance, Resource};
use std::sync::atomic::AtomicU64;
use std::time::Duration;

/// The default content type, which is the only one that browsers and generated clients know.
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

type Labels = Vec<(&'static str, String)>;
type Value = Gauge<f64, AtomicU64>;

/// The requests to these routes since pcsd started.
pub struct Requests {
    durations: Family<[(&'static str, &'static str); 2], Histogram>,
    responses: Family<[(&'static str, u16); 1], Counter>,
}

impl Default for Requests {
    fn default() -> Requests {
        let histogram: fn() -> Histogram = || Histogram::new(exponential_buckets(0.00025, 4.0, 10));
        Requests { durations: Family::new_with_constructor(histogram), responses: Family::default() }
    }
}

impl Requests {
    pub fn observe(&self, route: &'static Route, status: u16, duration: Duration) {
        // A histogram for each command would be thousands of series.
        let path = if route.path.starts_with("/v1/commands/") { "/v1/commands/{name}" } else { &route.path };
        self.durations
            .get_or_create(&[("method", route.method.as_str()), ("route", path)])
            .observe(duration.as_secs_f64());
        self.responses.get_or_create(&[("code", status)]).inc();
    }
}

/// The gauges of one scrape.
#[derive(Default)]
pub struct Scrape(Registry);

pub struct Series(Family<Labels, Value>);

impl Series {
    pub fn add(&self, labels: &[(&'static str, &str)], value: impl Into<f64>) {
        self.0
            .get_or_create(&labels.iter().map(|(name, value)| (*name, (*value).to_owned())).collect())
            .set(value.into());
    }
}

pub async fn scrape(call: Call) -> HandlerResult {
    let (app, mut scrape) = (&call.app, Scrape::default());
    let view = match view::get(app, &call.user).await {
        Err(problem) if problem.status == 403 => return Err(problem),
        view => view.ok(),
    };
    scrape.gauge("rhapsody_cluster_up", "Whether the cluster runs on this node", view.is_some());
    let success = scrape.series("ha_cluster_scrape_success", "Whether a collector succeeded");
    for collector in ["pacemaker", "corosync"] {
        success.add(&[("collector", collector)], view.is_some());
    }
    if let Some(view) = &view {
        scrape.configuration(view);
        scrape.nodes(view);
        scrape.resources(view);
        scrape.quorum(view);
        if view.status.warnings.iter().all(|warning| warning.code != "SEEN_IN_PART") {
            super::readiness::add_metrics(app, &mut scrape).await;
        }
        if let Ok(statistics) = app.engine().link_statistics().await {
            scrape.links(view, &statistics.links);
        }
        scrape.silences(&link_silence::all(app).await);
    }
    if let Some(token) = admission::token(&call.headers).and_then(|secret| app.api_tokens.token(secret)) {
        let expiry =
            scrape.series("rhapsody_token_expiry_timestamp_seconds", "When the token of this scrape ends");
        expiry.add(&[("name", &token.name)], token.expires_at as f64);
    }
    scrape.events(Hub::get(app).await);
    let (mut registry, requests, mut text) = (scrape.0, &app.v1.requests, String::new());
    registry.register(
        "rhapsody_api_request_duration_seconds",
        "Time until the response begins",
        requests.durations.clone(),
    );
    registry.register("rhapsody_api_responses", "Responses by HTTP status", requests.responses.clone());
    encode(&mut text, &registry).map_err(|_| messages::internal_error())?;
    let accepted = header_text(&call.headers, header::ACCEPT).unwrap_or_default();
    Ok(match accepted.contains("openmetrics") {
        true => call.reply(200, OPEN_METRICS, text.into()),
        false => call.reply(200, CONTENT_TYPE, to_text_format(text).into()),
    })
}

/// Converts OpenMetrics to format 0.0.4, which names a counter with `_total` in its `HELP` and `TYPE` too.
fn to_text_format(text: String) -> String {
    let counter = |line: &str| Some(line.strip_prefix("# TYPE ")?.strip_suffix(" counter")?.to_owned());
    let counters: Vec<String> = text.lines().filter_map(counter).collect();
    counters.iter().fold(text, |text, name| {
        text.replacen(&format!("# HELP {name} "), &format!("# HELP {name}_total "), 1).replacen(
            &format!("# TYPE {name} "),
            &format!("# TYPE {name}_total "),
            1,
        )
    })
}

/// A score or fail count, where a million is infinite.
fn score(value: i32) -> f64 {
    f64::from(value) * if value.abs() >= 1_000_000 { f64::INFINITY } else { 1.0 }
}

impl Scrape {
    pub fn gauge(&mut self, name: &str, help: &str, value: impl Into<f64>) {
        let gauge = Value::default();
        gauge.set(value.into());
        self.0.register(name, help, gauge);
    }

    pub fn series(&mut self, name: &str, help: &str) -> Series {
        let family = Family::default();
        self.0.register(name, help, family.clone());
        Series(family)
    }

    fn configuration(&mut self, view: &View) {
        let (cib, summary) = (&view.cib, &view.status.summary);
        self.gauge(
            "ha_cluster_pacemaker_stonith_enabled",
            "Whether fencing is enabled",
            summary.stonith_enabled,
        );
        self.gauge(
            "ha_cluster_pacemaker_maintenance_mode_enabled",
            "Whether maintenance mode is on",
            summary.maintenance_mode,
        );
        let written = jiff::civil::DateTime::strptime("%a %b %e %H:%M:%S %Y", &summary.last_change.time);
        if let Ok(time) = written.and_then(|time| time.to_zoned(rhapsody_cib::time::zone())) {
            self.gauge(
                "ha_cluster_pacemaker_config_last_change",
                "When the configuration last changed",
                time.timestamp().as_second() as f64,
            );
        }
        let locations =
            self.series("ha_cluster_pacemaker_location_constraints", "The score of a location constraint");
        for location in cib.constraints().into_iter().flat_map(|all| cib.children_named(all, "rsc_location"))
        {
            let attribute = |name| cib.attr(location, name).unwrap_or_default();
            let labels = [
                ("constraint", attribute("id")),
                ("node", attribute("node")),
                ("resource", attribute("rsc")),
                ("role", &attribute("role").to_lowercase()),
            ];
            locations.add(&labels, Score::parse(attribute("score")).map_or(0.0, |parsed| score(parsed.0)));
        }
    }

    fn nodes(&mut self, view: &View) {
        let nodes = self.series("ha_cluster_pacemaker_nodes", "Whether a node has a status");
        for node in &view.status.nodes {
            let kind = if node.is_remote() { "remote" } else { "member" };
            for (status, value) in [
                ("online", node.online),
                ("standby", node.standby),
                ("standby_onfail", node.standby_onfail),
                ("maintenance", node.maintenance),
                ("pending", node.pending),
                ("unclean", node.unclean),
                ("shutdown", node.shutdown),
                ("expected_up", node.expected_up),
                ("dc", node.is_dc),
            ] {
                nodes.add(&[("node", &node.name), ("status", status), ("type", kind)], value);
            }
        }
        let attributes = self.series("ha_cluster_pacemaker_node_attributes", "A node attribute");
        for of_node in &view.status.node_attributes {
            for attribute in &of_node.attributes {
                attributes.add(
                    &[("name", &attribute.name), ("node", &of_node.node), ("value", &attribute.value)],
                    1,
                );
            }
        }
    }

    fn resources(&mut self, view: &View) {
        let resources = self.series("ha_cluster_pacemaker_resources", "Whether a resource has a status");
        let disabled = self.series("rhapsody_resource_disabled", "Whether a resource is stopped on purpose");
        let add = |resource: &Resource, group: &str, clone: &str| {
            disabled.add(&[("resource", &resource.id)], resource.disabled);
            let (managed, role) = (resource.managed.to_string(), resource.role.to_lowercase());
            let node = resource.nodes.first().map_or("", |node| &node.name);
            let labels = [
                ("agent", resource.agent.as_str()),
                ("clone", clone),
                ("group", group),
                ("managed", &managed),
                ("node", node),
                ("resource", &resource.id),
                ("role", &role),
            ];
            for (status, value) in [
                ("active", resource.active),
                ("orphaned", resource.orphaned),
                ("blocked", resource.blocked),
                ("failed", resource.failed),
                ("failure_ignored", resource.failure_ignored),
            ] {
                resources.add(&[&labels[..], &[("status", status)]].concat(), value);
            }
        };
        for entry in &view.status.resources {
            let (group, clone) = match entry {
                Entry::Group(group) => (group.id.as_str(), ""),
                Entry::Clone(clone) if matches!(clone.instances.first(), Some(Instance::Group(_))) => {
                    (clone.child.as_str(), entry.id())
                }
                Entry::Clone(_) => ("", entry.id()),
                _ => ("", ""),
            };
            entry.primitives().into_iter().for_each(|resource| add(resource, group, clone));
        }
        let counts = self.series("ha_cluster_pacemaker_fail_count", "The failures of a resource on a node");
        let thresholds = self.series(
            "ha_cluster_pacemaker_migration_threshold",
            "The fail count at which a resource leaves a node",
        );
        for history in &view.status.node_history {
            for resource in &history.resources {
                let labels = [("node", history.node.as_str()), ("resource", &resource.id)];
                counts.add(&labels, score(resource.fail_count));
                thresholds.add(&labels, resource.migration_threshold);
            }
        }
    }

    fn quorum(&mut self, view: &View) {
        let quorum = &view.quorum;
        self.gauge("ha_cluster_corosync_quorate", "Whether this node has quorum", quorum.quorate);
        let votes = self.series("ha_cluster_corosync_quorum_votes", "Votes of the cluster");
        votes.add(&[("type", "expected_votes")], quorum.expected_votes);
        votes.add(&[("type", "highest_expected")], quorum.highest_expected);
        votes.add(&[("type", "total_votes")], quorum.total_votes);
        votes.add(&[("type", "quorum")], quorum.quorum);
        let members = self.series("ha_cluster_corosync_member_votes", "Votes of a member");
        for member in &quorum.members {
            members.add(
                &[
                    ("local", &member.local.to_string()),
                    ("node", &member.name),
                    ("node_id", &member.id.to_string()),
                ],
                member.votes,
            );
        }
    }

    fn silences(&mut self, silences: &[Silence]) {
        let series = self.series(
            "rhapsody_link_longest_silence_seconds",
            "The longest gap on a link in the last ten minutes",
        );
        for Silence { node, link, ms } in silences {
            series.add(&[("link", &link.to_string()), ("node", node)], *ms as f64 / 1000.0);
        }
    }

    fn links(&mut self, view: &View, links: &[LinkState]) {
        let up = self.series("rhapsody_link_up", "Whether a link from this node to another is up");
        links
            .iter()
            .for_each(|link| up.add(&[("link", &link.link.to_string()), ("node", &link.node)], link.up));
        let members = &view.members;
        let Some(local) = members.members.iter().find(|member| member.name == members.local) else { return };
        // A link to an offline node does not count as faulty.
        let is_online =
            |name: &str| members.members.iter().any(|member| member.name == name && member.online);
        let (rings, mut faulty) =
            (self.series("ha_cluster_corosync_rings", "Whether a link reaches all members"), 0);
        for (number, address) in local.link_numbers.iter().zip(&local.addresses) {
            let is_faulty =
                links.iter().any(|link| link.link == *number && !link.up && is_online(&link.node));
            let (id, number, ring) = (local.id.to_string(), number.to_string(), members.view.to_string());
            rings.add(
                &[("address", address), ("node_id", &id), ("number", &number), ("ring_id", &ring)],
                !is_faulty,
            );
            faulty += u32::from(is_faulty);
        }
        self.gauge("ha_cluster_corosync_ring_errors", "Links that do not reach all members", faulty);
    }

    fn events(&mut self, hub: &Hub) {
        self.gauge("rhapsody_api_event_listeners", "Open event streams", hub.listeners() as f64);
        let (failovers, seconds) = (hub.failovers(), |ms: u64| ms as f64 / 1000.0);
        self.gauge(
            "rhapsody_failover_in_progress",
            "Whether a failover is under way",
            failovers.iter().any(|failover| failover.duration_ms.is_none()),
        );
        let Some((last, duration_ms)) =
            failovers.iter().find_map(|failover| Some((failover, failover.duration_ms?)))
        else {
            return;
        };
        self.gauge(
            "rhapsody_last_failover_timestamp_seconds",
            "When the last failover began",
            seconds(last.started_ms),
        );
        self.gauge(
            "rhapsody_last_failover_duration_seconds",
            "How long the last failover took",
            seconds(duration_ms),
        );
        let mut totals: IndexMap<&str, u64> = IndexMap::new();
        last.phases.iter().for_each(|phase| *totals.entry(phase.name).or_default() += phase.duration_ms);
        let phases =
            self.series("rhapsody_last_failover_phase_seconds", "How long a phase of the last failover took");
        totals.into_iter().for_each(|(phase, ms)| phases.add(&[("phase", phase)], seconds(ms)));
    }
}
