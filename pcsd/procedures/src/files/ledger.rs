//! Finds the current record among the nodes' entries, and admits a command beside it or continues it.

use super::record::ABANDON;
use super::run::Run;
use super::{Entry, Nodes, Plan, Record};
use crate::admission::{self, Claims};
use crate::{Claim, Ctx, Done, comma_list};
use rhapsody_conf::Conf;
use rhapsody_reports::{Report, messages};

/// A node's response to the exchange of entries.
#[derive(Debug, Clone)]
pub enum Reply {
    Has(Box<Entry>),
    /// Its pcsd is older, or is that of pcs.
    KeepsNone,
    /// The reason why it has not answered, or could not read or store the entry.
    Failed(String),
}

/// The command that runs a procedure.
#[derive(Debug, Clone)]
pub struct Command {
    pub kind: Claim,
    /// Its words, such as `cluster link add`.
    pub name: String,
    /// The nodes that it adds or removes.
    pub nodes: Vec<String>,
    /// The rest of the request. If it is empty, the command continues a record whichever details that has.
    pub details: String,
    pub force: bool,
    pub skip_offline: bool,
    /// It adds a host with a join token.
    pub is_join: bool,
}

impl Command {
    pub fn new(kind: Claim, name: &str, nodes: &[String]) -> Command {
        let mut nodes = nodes.to_vec();
        nodes.sort();
        nodes.dedup();
        Command {
            kind,
            name: name.to_owned(),
            nodes,
            details: String::new(),
            force: false,
            skip_offline: false,
            is_join: false,
        }
    }

    /// The other kinds need no record to be repeated, because they write their files afresh.
    fn continues(&self, record: &Record) -> bool {
        matches!(self.kind, Claim::Conf | Claim::Addition | Claim::Removal)
            && (self.kind, &self.name, &self.nodes) == (record.kind, &record.name, &record.nodes)
            && (self.details.is_empty() || self.details == record.details)
    }

    fn claims(&self) -> Claims {
        Claims::new(self.kind, if self.kind == Claim::Removal { &self.nodes } else { &[] })
    }
}

/// The nodes' entries, as a command that has the cluster lock finds them.
pub struct Ledger {
    command: Command,
    holders: Vec<String>,
    current: Entry,
    older: Vec<String>,
}

/// A command that has passed the admission check.
pub struct Admitted(Ledger);

impl Ledger {
    /// Asks this node, the `members`, and the hosts that the command adds.
    pub async fn read(ctx: &Ctx, command: Command, members: &[String]) -> Ledger {
        let mut holders: Vec<String> = members.iter().chain(&command.nodes).cloned().collect();
        holders.sort();
        holders.dedup();
        let (mut current, mut older) = (ctx.own_entry().unwrap_or_default(), Vec::new());
        let mut highest = 0;
        for (node, reply) in ctx.exchange(&holders, None).await {
            match reply {
                Reply::Has(entry) => {
                    highest = entry.serial.max(highest);
                    // A host that is no member may have the record of another cluster. Only its number counts.
                    if members.contains(&node) && entry.replaces(&current) {
                        current = *entry;
                    }
                }
                Reply::KeepsNone => older.push(node),
                Reply::Failed(_) => {}
            }
        }
        current.serial = current.serial.max(highest);
        Ledger { command, holders, current, older }
    }

    /// The nodes whose pcsd keeps no record.
    pub fn older(&self) -> &[String] {
        &self.older
    }

    pub async fn admit(self, ctx: &Ctx) -> Done<Admitted> {
        let Ledger { command, current, .. } = &self;
        admission::pass_beside(ctx, command.claims(), command.force, current.record.as_ref(), false).await?;
        Ok(Admitted(self))
    }

    /// Finishes the unfinished procedure if the command repeats it, and returns whether it does.
    pub async fn resume(&self, ctx: &Ctx) -> Done<bool> {
        let command = &self.command;
        let Some(record) = self.current.record.as_ref().filter(|record| command.continues(record)) else {
            return Ok(false);
        };
        ctx.info(messages::procedure_continued(&record.title()));
        let mut nodes = ctx.query_nodes(&record.holders, command.skip_offline).await?;
        let confs = ctx.read_confs(&nodes.reached).await;
        let up_to_date = compare(record, command, &mut nodes, &confs).map_err(|report| ctx.fail(*report))?;
        if record.kind == Claim::Addition && record.plan.before == record.plan.after {
            // The machine that is replaced may have come back since.
            for node in record.nodes.iter().filter(|node| !up_to_date.contains(node)) {
                crate::joining::require_vacant(ctx, node).await?;
            }
        }
        let is_reached = |node: &&String| nodes.reached.contains(node);
        let claimed: Vec<String> = record.nodes.iter().filter(is_reached).cloned().collect();
        let claims = Command { nodes: claimed, ..command.clone() }.claims();
        admission::pass_beside(ctx, claims, command.force, Some(record), true).await?;
        let record = Record { done: 0, ..record.clone() };
        Run::new(ctx, command, record, self.current.serial, nodes).resumed(up_to_date).finish().await?;
        Ok(true)
    }
}

impl Admitted {
    /// Records the plan, and takes its steps on the `nodes` that were reached.
    pub async fn run(self, ctx: &Ctx, plan: Plan, nodes: Nodes) -> Done {
        let Ledger { command, holders, current, .. } = self.0;
        let record = Record {
            kind: command.kind,
            nodes: command.nodes.clone(),
            plan,
            details: command.details.clone(),
            name: command.name.clone(),
            by: ctx.user(),
            since: ctx.now(),
            holders,
            done: 0,
            is_join: command.is_join,
        };
        Run::new(ctx, &command, record, current.serial, nodes).replacing(current.record).finish().await
    }
}

/// Checks that the nodes' files still fit the record, and returns the nodes that have its new corosync.conf. A leaving
/// node that has joined another cluster is taken out of `nodes`.
pub(super) fn compare(
    record: &Record,
    command: &Command,
    nodes: &mut Nodes,
    confs: &[(String, Conf)],
) -> Result<Vec<String>, Box<Report>> {
    let refusal = |reason: String| {
        Report::error(messages::procedure_conflict(&format!(
            "{} cannot be finished: {reason}",
            record.title()
        )))
    };
    let parse = |text: &str| {
        Conf::parse(text).map_err(|error| Box::new(refusal(format!("its record is damaged ({error})"))))
    };
    let (before, after) = (parse(&record.plan.before)?, parse(&record.plan.after)?);
    let identity =
        |conf: &Conf| ["cluster_name", "cluster_uuid"].map(|key| conf.get("totem", key).map(str::to_owned));

    let (named, members): (Vec<&String>, Vec<&String>) =
        record.holders.iter().partition(|node| record.nodes.contains(node));
    let is_silent = |node: &&&String| !nodes.reached.contains(node);
    let mut silent: Vec<&&String> = members.iter().filter(is_silent).collect();
    // Most of the members could have gone on with another file.
    if 2 * silent.len() <= members.len() {
        silent.clear();
    }
    silent.extend(named.iter().filter(is_silent).filter(|_| record.kind == Claim::Addition));
    if !silent.is_empty() {
        return Err(refusal(format!("it needs {}; run '{ABANDON}' to abandon it", comma_list(silent))).into());
    }

    let mut up_to_date = Vec::new();
    for (node, conf) in confs {
        if conf.unversioned() == after.unversioned() && conf.config_version() >= after.config_version() {
            up_to_date.push(node.clone());
        } else if !record.nodes.contains(node) {
            if conf.unversioned() != before.unversioned() {
                return Err(refusal(format!(
                    "corosync.conf on {node} was changed; run '{ABANDON}' to abandon it"
                ))
                .into());
            }
        } else if identity(conf) != identity(&before) {
            if record.kind == Claim::Addition && !command.force {
                return Err(refusal(format!("{node} is in another cluster")).forceable("FORCE").into());
            }
            nodes.reached.retain(|name| record.kind == Claim::Addition || name != node);
        }
    }
    Ok(up_to_date)
}

/// Fetches a newer entry, if this node has an unfinished or damaged one. It may have been off when the procedure ended.
pub async fn refresh(ctx: &Ctx) {
    let (own, holders) = match ctx.own_entry() {
        Ok(Entry { record: None, .. }) => return,
        Ok(Entry { serial, record: Some(record) }) => (Some(serial), record.holders),
        Err(_) => (None, ctx.listed_nodes()),
    };
    let entries = ctx.exchange(&holders, None).await.into_iter().filter_map(|(_, reply)| match reply {
        Reply::Has(entry) => Some(entry),
        Reply::KeepsNone | Reply::Failed(_) => None,
    });
    if let Some(newest) = entries.max_by_key(|entry| entry.serial).filter(|entry| Some(entry.serial) > own) {
        ctx.exchange(&[ctx.own_name().await], Some(&newest)).await;
    }
    if ctx.is_planted("ContinuesByItself")
        && let Ok(Entry { record: Some(record), .. }) = ctx.own_entry()
    {
        let ledger =
            Ledger::read(ctx, Command::new(record.kind, &record.name, &record.nodes), &holders).await;
        let _ = ledger.resume(ctx).await;
    }
}
