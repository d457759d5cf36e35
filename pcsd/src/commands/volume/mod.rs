//! `volume` in pcsd: the commands, and the requests that they send to each node.

pub mod adopt;
pub mod attach;
pub mod diagnosis;
mod disks;
pub mod examination;
mod host;
mod meeting;
mod newest;
mod notices;
pub mod promote;
mod protection;
mod records;
mod setting;
pub mod space;
pub mod survey;
#[cfg(test)]
mod tests;
pub mod watch;

use super::calls::{Json, VOLUME_PART, expecting};
use super::preview::Scenario;
use super::rolling::waits;
use super::{cib, resource};
use crate::app::App;
use crate::local::cluster_files;
use crate::peers::PeerError;
use crate::run::{Ctx, Done, commit, on_nodes};
use host::ThisHost;
use rhapsody_cib::Cib;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::{
    self as procedure, Creation, Examination, Facts, Host, Record, Reply, Site, Step,
};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::volume::{
    AbandonVolume, AdoptVolume, AttachDisk, CreateVolume, PromoteCopy, VolumePlan,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// For a read of a disk or a directory, and for a quick program.
const IO_TIMEOUT: Duration = Duration::from_secs(60);
const STEP_TIMEOUT: Duration = host::FORMAT_TIMEOUT.saturating_mul(2);
const READ_TIMEOUT: Duration = rhapsody_inspect::drbd::READ_TIMEOUT.saturating_add(Duration::from_secs(5));
/// How often, and how many times, a creation looks whether the cluster has mounted the volume.
const MOUNT_WAIT: (Duration, u32) = (Duration::from_secs(1), 120);

/// A request to one node. A single name is that of a volume.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    Record(String),
    /// The name and the advice of each unfinished creation.
    Unfinished,
    /// All unfinished creations of the sender.
    Notice {
        from: String,
        creations: notices::Creations,
    },
    Examine(Examination),
    Step(Box<Step>),
    Read(Vec<survey::Wanted>),
    File(String),
    ChangeFile {
        name: String,
        old: Option<String>,
        new: String,
    },
    Attach(String),
    /// Loads DRBD's module, and creates this mount point.
    SetUp(String),
    Metadata(adopt::Place),
    HasDevice(Vec<String>),
    Force(survey::Wanted),
    Measure {
        name: String,
        mount: String,
    },
}

/// A command's access to the cluster.
struct Command<'a>(&'a Ctx);

impl<'a> Command<'a> {
    /// Lets the client see the steps. `subject` is the node of an attachment, or the volume of a creation.
    fn publishing(ctx: &'a Ctx, command: &str, subject: Option<&str>) -> Command<'a> {
        waits::publish(ctx, command, subject);
        Command(ctx)
    }
}

impl Site for Command<'_> {
    async fn cib(&self) -> Done<Cib> {
        cib::whole(self.0).await
    }

    async fn apply(&self, old: &Cib, new: Cib, may_retry: bool) -> Done<bool> {
        commit::apply(self.0, old, new, commit::Attempt::unforced(may_retry)).await
    }

    fn nodes(&self) -> Vec<String> {
        cluster_files::node_names(&self.0.app)
    }

    async fn record_on(&self, node: &str, name: &str) -> Reply<Option<Record>> {
        ask(self.0, node, Part::Record(name.to_owned())).await
    }

    async fn examine(&self, node: &str, question: &Examination) -> Reply<Facts> {
        ask(self.0, node, Part::Examine(question.clone())).await
    }

    async fn take_step(&self, node: &str, step: &Step) -> Reply {
        ask(self.0, node, Part::Step(step.clone().into())).await
    }

    fn has_lock(&self) -> bool {
        self.0.has_cluster_lock()
    }

    fn is_cancelled(&self) -> bool {
        self.0.reports.cancellation.is_requested()
    }

    fn report(&self, report: Report) {
        self.0.report(report);
    }

    fn show(&self, text: String) {
        waits::show(self.0, text);
    }

    fn now(&self) -> i64 {
        rhapsody_host::unix_seconds() as i64
    }
}

async fn prepare(site: &Command<'_>, request: &CreateVolume) -> Done<Creation> {
    let ctx = site.0;
    let request = procedure::validate_creation(request, &ctx.nodes()?)
        .map_err(|reason| ctx.stop(messages::command_invalid_payload(reason)))?;
    let setting = setting::gather(ctx, &request).await?;
    let creation = procedure::plan_creation(site, &request, &setting).await?;
    // What would refuse the last step must do so before the first.
    let old = cib::whole(ctx).await?;
    let new = creation.record.added_to(&old, site.now()).unwrap_or_else(|_| old.clone());
    resource::check_change(ctx, &old, &new).await?;
    super::engine::guard::check_change(ctx, &old, &new, false)?;
    Ok(creation)
}

pub async fn plan(ctx: &Ctx, request: CreateVolume) -> Done<VolumePlan> {
    Ok(prepare(&Command(ctx), &request).await?.plan)
}

pub async fn create(ctx: &Ctx, request: CreateVolume) -> Done<VolumePlan> {
    let site = Command::publishing(ctx, rhapsody_requests::VOLUME_CREATE.name, Some(&request.name));
    let creation = prepare(&site, &request).await?;
    procedure::create(&site, &creation, &request.identities).await?;
    ctx.unlock_cluster();
    let (name, mount) = (creation.record.name(), &creation.record.request.mount);
    site.show("Waiting for the cluster to mount the volume".to_owned());
    match await_instance(ctx, &format!("{name}-fs"), false).await {
        Some(node) => ctx.info(messages::volume_changed(&format!(
            "The volume {name} is mounted on {mount} on {node}. There is one copy until the first resync ends; \
             see 'rhapsody volume list'."
        ))),
        None => ctx.warning(messages::volume_changed(&format!(
            "The volume {name} exists, but the cluster has not mounted it yet; see 'rhapsody resource why {name}-fs'"
        ))),
    }
    Ok(creation.plan)
}

/// Returns the node on which the resource runs in that role.
async fn await_instance(ctx: &Ctx, id: &str, is_promoted: bool) -> Option<String> {
    // The volume exists, so an error in this wait is not one of the command.
    let ctx = ctx.reporting_to(Default::default());
    for _ in 0..MOUNT_WAIT.1 {
        let view = ctx.view().await.ok()?;
        if let Some(instance) =
            view.instances().find(|instance| instance.id == id && instance.promoted == is_promoted)
        {
            return Some(instance.node.to_owned());
        }
        tokio::time::sleep(MOUNT_WAIT.0).await;
    }
    None
}

pub async fn abandon(ctx: &Ctx, request: AbandonVolume) -> Done<VolumePlan> {
    procedure::abandon(&Command(ctx), &request, false).await
}

fn scenario(old: &Cib, plan: VolumePlan) -> Scenario {
    let actions =
        plan.disks.iter().map(|disk| format!("Overwrite {}", disk.describe())).chain(plan.steps.clone());
    Scenario { actions: Some(actions.collect()), result: json!(plan), ..Scenario::new(old.clone()) }
}

pub async fn preview_create(ctx: &Ctx, old: &Cib, request: CreateVolume) -> Done<Scenario> {
    Ok(scenario(old, plan(ctx, request).await?))
}

pub async fn preview_attach(ctx: &Ctx, old: &Cib, request: AttachDisk) -> Done<Scenario> {
    Ok(scenario(old, attach::plan(ctx, request).await?))
}

pub async fn preview_promote(ctx: &Ctx, old: &Cib, request: PromoteCopy) -> Done<Scenario> {
    Ok(scenario(old, promote::plan(ctx, request).await?))
}

pub async fn preview_adopt(ctx: &Ctx, old: &Cib, request: AdoptVolume) -> Done<Scenario> {
    Ok(scenario(old, adopt::plan(ctx, request).await?))
}

pub async fn preview_abandon(ctx: &Ctx, old: &Cib, request: AbandonVolume) -> Done<Scenario> {
    Ok(scenario(old, procedure::abandon(&Command(ctx), &request, true).await?))
}

async fn ask<T: DeserializeOwned>(ctx: &Ctx, node: &str, part: Part) -> Reply<T> {
    send(ctx, node, part).await.unwrap_or_else(unanswered)
}

/// Returns `None` if nothing answers there. A pcsd that refuses the request is no silence.
async fn ask_or_silence<T: DeserializeOwned>(ctx: &Ctx, node: &str, part: Part) -> Option<Reply<T>> {
    match send(ctx, node, part).await {
        Err(error) if error.is_silence() => None,
        response => Some(response.unwrap_or_else(unanswered)),
    }
}

async fn send<T: DeserializeOwned>(ctx: &Ctx, node: &str, part: Part) -> Result<Reply<T>, PeerError> {
    let timeout = ctx.timeout_at_least(match part {
        Part::Record(_) | Part::Unfinished | Part::Notice { .. } | Part::Read(..) | Part::File(_) => {
            READ_TIMEOUT
        }
        Part::HasDevice(_) | Part::Measure { .. } => READ_TIMEOUT,
        _ => STEP_TIMEOUT,
    });
    let nodes = [node.to_owned()];
    // The call on this node has no limit of its own.
    let asking = on_nodes::run::<_, Reply<T>>(ctx, &nodes, expecting(VOLUME_PART), part, timeout);
    let response = tokio::time::timeout(timeout, asking).await.ok().and_then(|mut all| all.pop());
    response.map_or(Err(PeerError::TimedOut(timeout)), |(_, response)| response)
}

fn unanswered<T>(error: PeerError) -> Reply<T> {
    match error {
        error if error.is_unknown_to_any_pcsd(VOLUME_PART.name) => Err(NO_VOLUMES.to_owned()),
        error => Err(format!("its pcsd has not answered: {error}")),
    }
}

const NO_VOLUMES: &str = "its pcsd does not know volumes; upgrade it";

pub async fn handle_request(ctx: &Ctx, request: Json<Part>) -> Done<Json<Reply<Value>>> {
    // A step goes on if its caller has gone, so that it takes DRBD down again.
    let answered = tokio::spawn(answer(ctx.app.clone(), request.json)).await;
    answered.map(Json::from).map_err(|_| ctx.stop(messages::internal_error()))
}

async fn answer(app: Arc<App>, part: Part) -> Reply<Value> {
    static CHANGING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let host = ThisHost { node: cluster_files::own_name(&app), app };
    let exclusively = async || {
        let lock = tokio::time::timeout(IO_TIMEOUT, CHANGING.lock()).await;
        lock.map_err(|_| "a step of an earlier command on a volume still runs".to_owned())
    };
    Ok(match part {
        Part::Record(name) => json!(host.record(&name).await?),
        Part::Unfinished => json!(survey::unfinished(&host.app.paths)?),
        Part::Notice { from, creations } => {
            host.app.mirrors.notices.receive(from, creations, Instant::now());
            host.app.status.clear();
            Value::Null
        }
        Part::Read(wanted) => json!(survey::read_all(&host.app, &wanted).await),
        Part::File(name) => json!(host.file(&name).await?),
        Part::Examine(question) => {
            let _lock = exclusively().await?;
            json!(examination::examine(&host.app, &host.node, question).await?)
        }
        Part::Step(step) => {
            let _lock = exclusively().await?;
            json!(procedure::take(&host, &step).await?)
        }
        Part::ChangeFile { name, old, new } => {
            let _lock = exclusively().await?;
            json!(host.change_file(&name, old.as_deref(), &new).await?)
        }
        Part::SetUp(mount) => json!(host.set_up(Some(&mount)).await?),
        Part::Metadata(place) => json!(adopt::read_metadata(&host.app.paths, place).await?),
        Part::HasDevice(disks) => json!(promote::has_device(&host.app.paths, &disks)?),
        Part::Measure { name, mount } => json!(space::measure(&name, mount).await?),
        Part::Force(wanted) => {
            let _lock = exclusively().await?;
            json!(promote::force(&host.app.paths, &wanted).await?)
        }
        Part::Attach(name) => {
            let _lock = exclusively().await?;
            json!(host.attach(&name).await?)
        }
    })
}

/// Runs I/O that can hang on a thread. `subject` names what it reads.
async fn blocking<T: Send + 'static>(
    subject: &str,
    work: impl FnOnce() -> Reply<T> + Send + 'static,
) -> Reply<T> {
    let done = tokio::time::timeout(IO_TIMEOUT, tokio::task::spawn_blocking(work)).await;
    done.map_err(|_| format!("{subject} does not respond"))?.map_err(|error| error.to_string())?
}
