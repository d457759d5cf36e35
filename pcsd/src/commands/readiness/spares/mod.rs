//! Checks that each spare node has everything that a running service uses. It only reads, and calls no agent.
//!
//! There are two steps. The active node describes the service in a [`Usage`], and each other node then reports the
//! parts that it lacks.

mod collect;
mod compare;
mod files;
mod firewall;
mod network;
mod packages;
mod processes;
mod usage;

use super::blocking;
use crate::commands::{Ctx, Done, cib, cluster};
use crate::{cluster_files, peers};
use compare::Comparison;
use firewall::Firewall;
use processes::Processes;
use rhapsody_api::messages;
use rhapsody_readiness::{Candidate, Evidence, Finding, Layout, ResourceProblem, proofs};
use rhapsody_rest::readiness::Document;
use rhapsody_rest::{CLUSTER_CHECK_COMPARE, CLUSTER_CHECK_USAGE, Nothing};
use serde::de::DeserializeOwned;
use serde_json::json;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::Semaphore;
use usage::Usage;

/// The timeout for each of the two steps on a node.
const STEP_TIMEOUT: Duration = Duration::from_secs(15);
const PEER_TIMEOUT: Duration = Duration::from_secs(20);
const LOSSES_NAMED_MAX: usize = 3;
/// The warnings about differences that often keep a service from starting or from answering.
const DOUBTFUL_DIFFERENCES: [&str; 4] = ["path-missing", "path-extra", "path-access", "path-unwritable"];

/// Limits the reading threads. One that reads from a dead file server never returns, and further rounds must not add
/// more of them.
static READERS: Semaphore = Semaphore::const_new(2);

/// The (service, node) combinations for which the comparison found no difference.
pub type Alike = BTreeSet<(String, String)>;
/// The usage of each service, by its id.
type Usages = BTreeMap<String, Usage>;

pub struct Comparisons {
    /// The results, by node and service.
    by_node: BTreeMap<String, BTreeMap<String, Comparison>>,
    /// The nodes that did not respond in one of the steps.
    silent: BTreeSet<String>,
}

/// The facts about this node that both steps need.
#[derive(Default)]
struct Host {
    name: String,
    layout: Layout,
    candidates: Vec<Candidate>,
    agents: BTreeMap<String, PathBuf>,
    masks: files::Masks,
    processes: Processes,
    /// The processes of each service that runs here.
    services: BTreeMap<String, processes::ServiceProcesses>,
    sockets: Vec<network::Socket>,
    firewall: OnceCell<Firewall>,
}

impl Host {
    fn firewall(&self) -> &Firewall {
        self.firewall.get_or_init(Firewall::read)
    }

    fn service_of(&self, pid: u32) -> Option<&String> {
        self.services.iter().find(|(_, service)| service.all.contains(&pid)).map(|(id, _)| id)
    }
}

/// Reads the facts about this node and runs `work` on them, on a blocking thread and within [`STEP_TIMEOUT`].
async fn on_host<T: Send + 'static>(ctx: &Ctx, work: impl FnOnce(&Host) -> T + Send + 'static) -> Done<T> {
    let (cib, app) = (cib::whole(ctx).await?, ctx.app.clone());
    let read = move || {
        let (name, now) = (cluster_files::own_name(&app), rhapsody_host::unix_seconds() as i64);
        let (layout, candidates) = (Layout::new(&cib, now), rhapsody_readiness::candidates(&cib, &name, now));
        let program = |candidate: &Candidate| {
            let agent = rhapsody_agents_catalog::AgentName::new(
                &candidate.agent.class,
                candidate.agent.provider.as_deref(),
                &candidate.agent.name,
            );
            let (path, arguments) = app.agents.program(&agent)?;
            arguments.is_empty().then(|| (candidate.id.clone(), path))
        };
        let agents = candidates.iter().filter_map(program).collect();
        let daemons: Vec<&Candidate> = candidates
            .iter()
            .filter(|candidate| layout.runs_on(&candidate.id, &name) && processes::has_processes(candidate))
            .collect();
        let processes = Processes::read();
        let services = daemons
            .into_iter()
            .map(|candidate| (candidate.id.clone(), processes.of_service(candidate)))
            .collect();
        let masks = files::Masks::new(cluster_files::node_names(&app), &layout.moving_addresses);
        let (sockets, firewall) = (network::sockets(), OnceCell::new());
        Host { name, layout, candidates, agents, masks, processes, services, sockets, firewall }
    };
    let bounded = async {
        let permit = READERS.acquire().await;
        blocking(move || {
            let _permit = permit;
            work(&read())
        })
        .await
    };
    match tokio::time::timeout(STEP_TIMEOUT, bounded).await {
        Ok(result) => result.map_err(|error| cluster::refused(ctx, &error)),
        Err(_) => {
            Err(ctx.stop(messages::request_refused("reading the files of the services takes too long")))
        }
    }
}

/// The first step: describes the services that are active on this node.
pub async fn usage(ctx: &Ctx, _: Nothing) -> Done<Document> {
    Ok(Document::new(json!(on_host(ctx, collect::all).await?)))
}

/// The second step: compares this node with the descriptions.
pub async fn compare(ctx: &Ctx, request: Document) -> Done<Document> {
    let usages: Usages = read(ctx, request)?;
    Ok(Document::new(json!(on_host(ctx, move |host| compare::all(host, &usages)).await?)))
}

pub fn read<T: DeserializeOwned>(ctx: &Ctx, document: Document) -> Done<T> {
    serde_json::from_value(document.json)
        .map_err(|error| ctx.stop(messages::request_refused(format!("the request cannot be read: {error}"))))
}

/// Runs both steps on this node and on `others`.
pub async fn run(ctx: &Ctx, here: &str, others: &[String]) -> Comparisons {
    let mut silent = BTreeSet::new();
    let (local, of_peers) = tokio::join!(
        usage(ctx, Nothing {}),
        peers::call_all(&ctx.app, others, CLUSTER_CHECK_USAGE, &Nothing {}, &ctx.user, PEER_TIMEOUT)
    );
    let usages = parse_responses::<Usages, _>((here, local), of_peers, &mut silent);
    let usages: Usages = usages.into_values().flatten().collect();
    if usages.is_empty() {
        return Comparisons { by_node: BTreeMap::new(), silent };
    }
    let request = Document::new(json!(usages));
    let (local, of_peers) = tokio::join!(
        compare(ctx, request.clone()),
        peers::call_all(&ctx.app, others, CLUSTER_CHECK_COMPARE, &request, &ctx.user, PEER_TIMEOUT)
    );
    Comparisons { by_node: parse_responses((here, local), of_peers, &mut silent), silent }
}

/// Parses the responses, by node. Nodes without a readable response are added to `silent`.
fn parse_responses<T: DeserializeOwned, E>(
    (here, local): (&str, Done<Document>),
    of_peers: impl IntoIterator<Item = (String, Result<Document, E>)>,
    silent: &mut BTreeSet<String>,
) -> BTreeMap<String, T> {
    let mut parsed = BTreeMap::new();
    for (node, response) in of_peers
        .into_iter()
        .map(|(node, response)| (node, response.ok()))
        .chain([(here.to_owned(), local.ok())])
    {
        match response.and_then(|document| serde_json::from_value(document.json).ok()) {
            Some(response) => drop(parsed.insert(node, response)),
            None => drop(silent.insert(node)),
        }
    }
    parsed
}

/// Marks a spare as unknown if `reason_for` gives a reason for it and the service's active node, and nothing worse is
/// known.
pub fn not_compared(
    layout: &Layout,
    evidence: &mut Evidence,
    reason_for: impl Fn(&str, &str) -> Option<String>,
) {
    for (node, probed) in &mut evidence.nodes {
        for (id, nodes) in layout.active.iter().filter(|(id, _)| !layout.runs_on(id, node)) {
            if let Some(text) = nodes.first().and_then(|active| reason_for(node, active)) {
                probed.resources.entry(id.clone()).or_insert(ResourceProblem::Unknown { text });
            }
        }
    }
}

impl Comparisons {
    /// Makes each spare with a doubtful difference unknown, and ends its proof, unless the difference is acknowledged.
    pub fn add_doubts(&self, acknowledged: &BTreeMap<String, String>, evidence: &mut Evidence) {
        let is_doubtful = |warning: &&Finding| {
            let code = warning.id.split('@').next().unwrap_or_default();
            DOUBTFUL_DIFFERENCES.contains(&code)
                && !acknowledged.contains_key(code)
                && !acknowledged.contains_key(&warning.id)
        };
        for (node, comparisons) in &self.by_node {
            let Some(probed) = evidence.nodes.get_mut(node) else { continue };
            for (id, comparison) in comparisons {
                let Some(warning) = comparison.warnings.iter().find(is_doubtful) else { continue };
                let text = format!("it differs from the active node; correct or acknowledge {}", warning.id);
                probed.resources.entry(id.clone()).or_insert(ResourceProblem::Unknown { text });
                evidence.definitions.remove(&proofs::key(id, node));
            }
        }
    }

    /// Adds the losses and warnings to the evidence, in a form that older versions of pcsd understand too.
    pub fn add_to(self, layout: &Layout, evidence: &mut Evidence) -> Alike {
        let (mut alike, mut silent) = (Alike::new(), self.silent);
        silent.extend(evidence.silent.iter().cloned());
        not_compared(layout, evidence, |spare, active| {
            let node = [spare, active].into_iter().find(|node| silent.contains(*node))?;
            Some(format!("the nodes are not compared, because the pcsd on {node} is older or did not answer"))
        });
        for (node, comparisons) in self.by_node {
            let Some(probed) = evidence.nodes.get_mut(&node) else { continue };
            for (id, comparison) in comparisons {
                if comparison.binds_moving_address
                    && let Some(ResourceProblem::Invalid { text, .. }) = probed.resources.get(&id)
                {
                    let text =
                        format!("its validation fails without the address on which it listens: {text}");
                    probed.resources.insert(id.clone(), ResourceProblem::Unknown { text });
                }
                let is_missing = matches!(probed.resources.get(&id), Some(ResourceProblem::Missing { .. }));
                if comparison.losses.is_empty() && comparison.warnings.is_empty() && !comparison.has_doubt {
                    alike.insert((id, node.clone()));
                } else if !comparison.losses.is_empty() && !is_missing {
                    let text = comparison.losses[..comparison.losses.len().min(LOSSES_NAMED_MAX)].join("; ");
                    let fix = format!("correct that on {node}; 'rhapsody cluster check' compares it again");
                    probed.resources.insert(id, ResourceProblem::Missing { text, fix });
                }
                probed.findings.extend(comparison.warnings);
                // Drop the plain digests of these files, which would also report node-specific settings as differences.
                probed.files.retain(|path, _| !comparison.compared_files.contains(path));
            }
        }
        alike
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_directory_ends_the_proof_unless_it_is_acknowledged() {
        for (acknowledged, is_doubtful) in
            [("other", true), ("path-missing", false), ("path-missing@/a@n2", false)]
        {
            let warnings = vec![rhapsody_readiness::warning("path-missing@/a@n2", "", "")];
            let comparisons = [("svc".to_owned(), Comparison { warnings, ..Comparison::default() })].into();
            let mut evidence = Evidence::default();
            evidence.nodes.insert("n2".to_owned(), Default::default());
            evidence.definitions.insert(proofs::key("svc", "n2"), "fingerprint".to_owned());
            Comparisons { by_node: [("n2".to_owned(), comparisons)].into(), silent: BTreeSet::new() }
                .add_doubts(&[(acknowledged.to_owned(), String::new())].into(), &mut evidence);
            assert_eq!(evidence.nodes["n2"].resources.contains_key("svc"), is_doubtful);
            assert_eq!(evidence.definitions.is_empty(), is_doubtful);
        }
    }

    #[test]
    fn a_spare_is_unknown_if_it_or_the_active_node_is_silent() {
        let unknown_on = |silent: &str| {
            let (mut layout, mut evidence) = (Layout::default(), Evidence::default());
            layout.active.insert("svc".to_owned(), vec!["n1".to_owned()]);
            evidence.nodes.extend(["n1", "n2", "n3"].map(|node| (node.to_owned(), Default::default())));
            Comparisons { by_node: BTreeMap::new(), silent: [silent.to_owned()].into() }
                .add_to(&layout, &mut evidence);
            evidence.nodes.retain(|_, probed| probed.resources.contains_key("svc"));
            evidence.nodes.into_keys().collect::<Vec<_>>()
        };
        assert_eq!(unknown_on("n1"), ["n2", "n3"]);
        assert_eq!(unknown_on("n2"), ["n2"]);
    }
}
