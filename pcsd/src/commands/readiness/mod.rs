//! `cluster check`, and its cached result for the status, the API, the console and previews.

pub mod host;
pub mod monitor;
pub mod planned;
pub mod preview;
pub mod probes;
mod replication;
mod resources;
pub mod spares;

use super::{Ctx, Done, cib, cluster};
use crate::acl_filter;
use crate::app::App;
use crate::permissions::{Access, Permission};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, acl};
use rhapsody_conf::Conf;
use rhapsody_engine::{EngineError, VersionKey};
use rhapsody_readiness::{Evidence, Readiness, Scope, Site, Verdict, text};
use rhapsody_rest::readiness::{Check, CheckChange};
use rhapsody_status::Warning;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Up to this size of the CIB, a prediction takes so little time that a status or a page can wait for it.
const SMALL_CIB_BYTES: usize = 256 << 10;
/// How long a result is cached. Rules and failure timeouts can change it without a change of the CIB.
const PREDICTION_AGE_MAX: Duration = Duration::from_secs(60);
/// Older results of probes are dropped. They are renewed much sooner while the cluster runs.
const EVIDENCE_AGE_MAX_S: i64 = 3600;

#[derive(Default)]
pub struct Cache {
    cached: Mutex<Cached>,
    /// Lets one request compute the prediction while the others wait for its result.
    predicting: tokio::sync::Mutex<()>,
    /// Lets one round of probes run at a time.
    probing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Cached {
    prediction: Option<Prediction>,
    evidence: Option<Evidence>,
    alike: spares::Alike,
    validations: resources::Validations,
    /// Counts the changes of `evidence`.
    generation: u64,
}

/// A cached result, with the CIB version and the generation of evidence that it was computed from.
#[derive(Clone)]
struct Prediction {
    key: Option<VersionKey>,
    generation: u64,
    scope: Scope,
    computed_at: Instant,
    /// True if the CIB had at most [`SMALL_CIB_BYTES`].
    is_small: bool,
    readiness: Arc<Readiness>,
}

impl Cache {
    fn cached(&self) -> MutexGuard<'_, Cached> {
        self.cached.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn find(&self, key: Option<VersionKey>, scope: Scope, age_max: Duration) -> Option<Arc<Readiness>> {
        let cached = self.cached();
        let prediction = cached
            .prediction
            .as_ref()
            .filter(|prediction| prediction.scope >= scope && prediction.computed_at.elapsed() < age_max)?;
        (key.is_some() && prediction.key == key && prediction.generation == cached.generation)
            .then(|| prediction.readiness.clone())
    }

    fn set_evidence(&self, evidence: Evidence, alike: spares::Alike) {
        let mut cached = self.cached();
        (cached.evidence, cached.alike) = (Some(evidence), alike);
        cached.generation += 1;
    }
}

/// Collects the inputs of a prediction other than the CIB.
async fn site(app: &App) -> Site {
    let conf = crate::corosync::text(&app.paths).ok().flatten().map(|text| Conf::parse(&text));
    let mut site = Site::new(
        rhapsody_host::unix_seconds() as i64,
        conf.as_ref().and_then(|parsed| parsed.as_ref().ok()),
    );
    site.conf_errors.extend(conf.and_then(Result::err).map(|error| format!("this corosync.conf: {error}")));
    site.expected_votes = app.engine().quorum().await.ok().map(|quorum| quorum.expected_votes);
    let cached = app.readiness.cached();
    let evidence = cached.evidence.clone();
    site.alike = cached.alike.clone();
    site.evidence =
        evidence.filter(|evidence| site.now.saturating_sub(evidence.taken_at) < EVIDENCE_AGE_MAX_S);
    site
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, EngineError> {
    let failed = |_| EngineError::Failed("cannot predict failures from this CIB".to_owned());
    tokio::task::spawn_blocking(work).await.map_err(failed)
}

/// Returns the readiness of the cluster's current state, or `None` if the CIB is larger than `bytes_max`.
async fn predict(app: &App, scope: Scope, bytes_max: usize) -> Result<Option<Arc<Readiness>>, EngineError> {
    let cache = &app.readiness;
    if let Some(cached) = cache.find(app.engine().version().await?, scope, PREDICTION_AGE_MAX) {
        return Ok(Some(cached));
    }
    let snapshot = app.engine().snapshot().await?;
    if snapshot.cib.len() > bytes_max {
        return Ok(None);
    }
    let _predicting = cache.predicting.lock().await;
    if let Some(cached) = cache.find(snapshot.key, scope, PREDICTION_AGE_MAX) {
        return Ok(Some(cached));
    }
    let (generation, is_small) = (cache.cached().generation, snapshot.cib.len() <= SMALL_CIB_BYTES);
    let site = site(app).await;
    let work = move || Cib::parse(&snapshot.cib).map(|cib| rhapsody_readiness::check(&cib, &site, scope));
    let unreadable = |error| EngineError::Failed(format!("the live CIB cannot be read: {error}"));
    let readiness = Arc::new(blocking(work).await?.map_err(unreadable)?);
    let (key, computed_at) = (snapshot.key, Instant::now());
    cache.cached().prediction =
        Some(Prediction { key, generation, scope, computed_at, is_small, readiness: readiness.clone() });
    Ok(Some(readiness))
}

/// Returns the readiness without a long wait. For a large cluster it is the last result, which the monitor renews when
/// the cluster is quiet.
pub async fn latest(app: &App, scope: Scope) -> Option<Arc<Readiness>> {
    let last = app.readiness.cached().prediction.clone().filter(|prediction| !prediction.is_small);
    match last {
        Some(prediction) => Some(prediction.readiness),
        None => predict(app, scope, SMALL_CIB_BYTES).await.ok().flatten(),
    }
}

/// Returns the status's warning about readiness. A single node gets none, since it obviously cannot fail over, and a
/// partition without quorum has its own warning.
pub async fn status_warning(app: &App) -> Option<Warning> {
    if crate::cluster_files::node_names(app).len() < 2 {
        return None;
    }
    let readiness = latest(app, Scope::All).await?;
    let (code, text) = match Verdict::of(&readiness) {
        Verdict::NotReady => ("NOT_READY", text::summary(&readiness).or_else(|| first_problem(&readiness))?),
        Verdict::NotProven => ("NOT_PROVEN", "The next failover is not proven".to_owned()),
        _ => return None,
    };
    Some(Warning { code, text: format!("{text}: see 'rhapsody cluster check'") })
}

/// Returns the first unacknowledged error, or `None` if the status already shows that error.
fn first_problem(readiness: &Readiness) -> Option<String> {
    let first = readiness.findings.iter().find(|finding| finding.error && finding.acknowledged.is_none())?;
    (!["no-quorum", "no-fence-device", "fencing-blocked"].contains(&first.id.as_str()))
        .then(|| first.text.clone())
}

/// Requires that the user may see the whole CIB, because the result names resources and constraints.
async fn require_whole_view(ctx: &Ctx) -> Done {
    if ctx.user.is_superuser() {
        return Ok(());
    }
    let whole = cib::whole(ctx).await?;
    match sees_all(ctx, whole) {
        true => Ok(()),
        false => {
            Err(ctx
                .stop(messages::not_authorized_by_acls("the check needs to read the whole CIB".to_owned())))
        }
    }
}

fn sees_all(ctx: &Ctx, whole: Cib) -> bool {
    let elements = acl_filter::elements(&whole);
    !acl::concern(&whole, &ctx.user.name)
        || acl_filter::for_user(&ctx.app, &ctx.user, whole)
            .is_some_and(|visible| acl_filter::elements(&visible) == elements)
}

pub async fn check(ctx: &Ctx, request: Check) -> Done<Readiness> {
    require_whole_view(ctx).await?;
    let refused = |error| cluster::refused(ctx, &error);
    if request.probe && Access::Needs(Permission::Write).allows(&ctx.user, &ctx.app.paths) {
        probes::renew(&ctx.app, resources::Depth::Validate).await.map_err(refused)?;
    }
    if !request.fail.is_empty() {
        return combination(ctx, cib::whole(ctx).await?, request.fail).await;
    }
    let latest = if request.cached { latest(&ctx.app, Scope::All).await } else { None };
    let readiness = match latest {
        Some(readiness) => readiness,
        None => predict(&ctx.app, Scope::All, usize::MAX).await.map_err(refused)?.unwrap_or_default(),
    };
    Ok(Arc::unwrap_or_clone(readiness))
}

/// Predicts the effect of several failures at once.
async fn combination(ctx: &Ctx, cib: Cib, names: Vec<String>) -> Done<Readiness> {
    let site = site(&ctx.app).await;
    let predicted = blocking(move || rhapsody_readiness::check_combination(&cib, &site, &names)).await;
    let predicted = predicted.map_err(|error| cluster::refused(ctx, &error))?;
    predicted.map_err(|reason| ctx.stop(messages::request_refused(reason)))
}

pub async fn check_change(ctx: &Ctx, request: CheckChange) -> Done<Vec<String>> {
    require_whole_view(ctx).await?;
    let after = Cib::parse(&request.cib)
        .map_err(|error| ctx.stop(messages::cib_push_error_unreadable("new cib", &error.to_string())))?;
    Ok(regressions(&ctx.app, cib::current(ctx).await?, after).await)
}

/// One sentence for each failure that loses a service only after the change.
async fn regressions(app: &App, before: Cib, after: Cib) -> Vec<String> {
    let site = site(app).await;
    blocking(move || rhapsody_readiness::regressions(&before, &after, &site)).await.unwrap_or_default()
}
