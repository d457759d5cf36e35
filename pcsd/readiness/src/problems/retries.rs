//! Says since when a retried service has failed, and that the cluster tries again.

use super::List;
use rhapsody_cib::time;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_status::retried::Retried;

pub(super) fn add(list: &mut List, retried: &[Retried]) {
    let is_failure = |it: &&mut Condition| matches!(it.kind, Kind::ResourceFails | Kind::CheckFails);
    for problem in list.problems.iter_mut().filter(is_failure) {
        let own = retried.iter().filter(|it| problem.resources.contains(&it.resource));
        let Some(Retried { service, since, goes_on, .. }) = own.max_by_key(|it| it.goes_on) else { continue };
        let sequel = if *goes_on { ", and the cluster retries" } else { "" };
        problem
            .consequences
            .push(format!("{service} has failed since {}{sequel}", time::format_local(*since)));
    }
}
