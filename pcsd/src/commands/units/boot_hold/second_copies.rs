//! The duty by which a node whose cluster is stopped ends the second copy of a unit. A package's upgrade starts an
//! enabled unit, and so does the boot of a node that has missed the creation of its resource.

use super::unit::{Unit, show};
use super::{LATE_UNIT, held_units, tell_journal};
use crate::app::App;
use crate::commands::units::configured::Configured;
use crate::commands::units::learning::{cib_of, newest_of};
use crate::commands::units::resources::unit_resources;
use crate::duties::{Next, Work, observer};
use crate::local::cluster_files;
use rhapsody_cib::boolean;
use rhapsody_engine::systemd;
use rhapsody_host::{Paths, unix_seconds};
use rhapsody_procedures::View;
use rustix::process::{Flock, FlockType, fcntl_getlk};
use std::sync::Arc;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(2);
/// Each look at a copy that may stay fetches the whole CIB.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);
/// An older answer may no longer be true.
const ANSWER_AGE_MAX: Duration = Duration::from_secs(10);
/// dpkg and rpm lock these files while they run a package's scripts.
const PACKAGE_LOCKS: [&str; 2] = ["/var/lib/dpkg/lock", "/var/lib/rpm/.rpm.lock"];

#[derive(Default)]
pub struct StopSecondCopies;

impl Work for StopSecondCopies {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if !systemd::is_installed(&app.paths, LATE_UNIT) || !is_stopped_node(app).await {
            return Next::WHEN_WOKEN.resting(INTERVAL);
        }
        match stop_copies(app).await {
            Ok(interval) => Next::after(interval).resting(INTERVAL),
            Err(error) => Next::after(SLOW_INTERVAL).resting(INTERVAL).with_error(format!("{error:#}")),
        }
    }
}

async fn is_stopped_node(app: &App) -> bool {
    app.paths.corosync_conf().exists() && observer::version(app).await.is_none()
}

/// Returns the time until the next look.
async fn stop_copies(app: &Arc<App>) -> anyhow::Result<Duration> {
    // Only a node that has reached a running one has this list.
    let names = Configured::learnt(&app.paths).into_result()?.unwrap_or_default().single;
    let copies = unattended_copies(Vec::from_iter(names)).await?;
    // A unit that stops during a package's script can fail that installation.
    if copies.is_empty() || is_installing(&app.paths) {
        return Ok(INTERVAL);
    }
    let held = held_units(&app.paths, Vec::new()).await?;
    let Some((_, node)) = newest_of(app, &cluster_files::other_names(app)).await else {
        return Ok(SLOW_INTERVAL);
    };
    let asked_at = Instant::now();
    let Some(cib) = cib_of(app, &node).await else { return Ok(SLOW_INTERVAL) };
    let (view, here) = (View::new(cib, unix_seconds() as i64), cluster_files::own_name(app));
    let mut interval = INTERVAL;
    for Copy { name, triggers } in copies {
        let Some((id, owner)) = runs_elsewhere(&view, &name, &here).filter(|_| held.contains(&name)) else {
            interval = SLOW_INTERVAL;
            continue;
        };
        if asked_at.elapsed() > ANSWER_AGE_MAX || !is_stopped_node(app).await {
            break;
        }
        let text = format!(
            "stopping {name}, because the cluster runs it on {owner}; to allow a second copy, run \
             'rhapsody resource unmanage {id}' first"
        );
        tracing::warn!("{text}");
        tell_journal(&name, &text);
        let units = triggers.iter().chain([&name]).map(String::as_str);
        let arguments = Vec::from_iter(["stop", "--no-block", "--"].into_iter().chain(units));
        systemd::systemctl(&arguments, systemd::ANSWER_TIME).await?;
    }
    Ok(interval)
}

/// A running unit, and the active sockets and timers that would start it again.
struct Copy {
    name: String,
    triggers: Vec<String>,
}

/// Leaves out a disabled unit without an active trigger, because somebody has started that on purpose.
async fn unattended_copies(names: Vec<String>) -> anyhow::Result<Vec<Copy>> {
    let is_running = |unit: &Unit| unit.get("ActiveState") == "active" && !unit.has_job();
    let units = show(names.iter().map(String::as_str)).await?;
    let mut copies = Vec::new();
    for (name, unit) in names.into_iter().zip(units).filter(|(_, unit)| is_running(unit)) {
        let triggers = show(unit.units(&["TriggeredBy"]).iter().map(String::as_str)).await?;
        let triggers =
            Vec::from_iter(triggers.iter().filter(|it| is_running(it)).map(|it| it.id().to_owned()));
        let is_enabled = match unit.get("UnitFileState") {
            "generated" => unit.starters().iter().any(|starter| starter.ends_with(".target")),
            state => ["enabled", "alias"].contains(&state) && !unit.starters().is_empty(),
        };
        if is_enabled || !triggers.is_empty() {
            copies.push(Copy { name, triggers });
        }
    }
    Ok(copies)
}

fn is_installing(paths: &Paths) -> bool {
    let is_locked = |file| !matches!(fcntl_getlk(file, &Flock::from(FlockType::WriteLock)), Ok(None));
    PACKAGE_LOCKS.iter().any(|path| std::fs::File::open(paths.at(path)).is_ok_and(is_locked))
}

/// The unit's resource and its node, if the view proves that a copy on the node `here` is one too many.
fn runs_elsewhere<'a>(view: &'a View, unit: &str, here: &str) -> Option<(&'a str, &'a str)> {
    let node = view.node(here)?;
    if !view.cib.have_quorum()
        || node.online
        || node.unclean.is_some()
        || node.maintenance
        || !node.active.is_empty()
    {
        return None;
    }
    let mut resources = unit_resources(&view.cib).filter(|it| it.unit == unit);
    let resource = resources.next().filter(|it| it.is_single && resources.next().is_none())?;
    let instance = view.instances().find(|it| it.id == resource.id)?;
    let (state, meta) =
        (&view.cluster.observed[instance.primitive], &view.cluster.config[instance.primitive].meta);
    let is_allowed = meta.get("early-monitor").is_some_and(|value| boolean::parse(value) == Some(false))
        || meta.get("multiple-active").is_some_and(|policy| policy != "stop_unexpected");
    (state.managed && !state.maintenance && !is_allowed).then_some((instance.id, instance.node))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_cib::Cib;

    const CIB: &str = "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config/>
        <nodes><node id='1' uname='n1'/><node id='2' uname='n2'><instance_attributes id='a'>
          <nvpair id='b' name='site' value='true'/></instance_attributes></node></nodes>
        <resources><group id='g'><primitive id='web' class='systemd' type='web'/><meta_attributes id='m'>
          <nvpair id='p' name='priority' value='0'/></meta_attributes></group></resources><constraints/></configuration>
        <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
          <lrm id='1'><lrm_resources><lrm_resource id='web' class='systemd' type='web'>
            <lrm_rsc_op id='web_last_0' operation_key='web_start_0' operation='start' call-id='1' rc-code='0' op-status='0'
              interval='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x'/>
          </lrm_resource></lrm_resources></lrm></node_state>
        <node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='down'/></status></cib>";

    #[test]
    fn only_a_sound_managed_resource_beside_a_stopped_node_makes_a_copy_one_too_many() {
        let setting = "name='priority' value='0'";
        for (from, to, expected) in [
            ("", "", true),
            ("have-quorum='1'", "have-quorum='0'", false),
            ("rc-code='0'", "rc-code='1'", false),
            ("operation='start'", "operation='stop'", false),
            ("expected='down'", "expected='member'", false),
            ("name='site'", "name='maintenance'", false),
            ("uname='n2'", "uname='n3'", false),
            (setting, "name='is-managed' value='false'", false),
            (setting, "name='maintenance' value='true'", false),
            (setting, "name='early-monitor' value='false'", false),
            (setting, "name='multiple-active' value='block'", false),
        ] {
            let view = View::new(Cib::parse(&CIB.replace(from, to)).unwrap(), 0);
            assert_eq!(runs_elsewhere(&view, "web.service", "n2"), expected.then_some(("web", "n1")), "{to}");
        }
    }
}
