//! The start, monitor and stop of a NodeCheck.

use super::record::{Record, is_within, now_ms};
use super::state::{Limits, State};
use super::{ASK_INTERVAL, Check, Settings, cluster, forecast};
use crate::ocf::Env;
use std::time::Duration;

/// A node's attributes are lost when the cluster restarts on it in maintenance, so they are set again this often.
const REPUBLISH_INTERVAL: Duration = Duration::from_secs(30);

pub fn follows_leader(env: &Env) -> bool {
    env.flag("leader", false)
}

/// The state after one more attempt.
fn attempt(settings: &Settings, before: &State, limits: Limits) -> State {
    let result = settings.attempt();
    let mut state = before.after(&result, limits);
    if settings.follows_leader {
        // It is no fault that a node does not lead, so only a server that gives no answer is reported.
        state.notice = match result {
            Err(_) if !state.is_down || !settings.target.was_silent() => String::new(),
            Err(reason) if before.notice.is_empty() => State::down(&reason, limits.fall).notice,
            Err(_) => before.notice.clone(),
            Ok(()) => String::new(),
        };
        state.is_published =
            before.is_published && state.is_down == before.is_down && state.notice == before.notice;
    }
    state
}

pub fn start(check: &Check, settings: &Settings) {
    // There are no earlier results to rely on, so the first one decides.
    let state = attempt(settings, &State::default(), Limits { fall: 1, rise: 1 });
    let mut record = Record { state, ..Record::default() };
    decide_on_ban(check, settings, &mut record, false);
    check.publish_and_save(settings, record);
}

pub fn monitor(check: &Check, settings: &Settings) {
    let before = check.store().load();
    let mut record = Record { state: attempt(settings, &before.state, settings.limits), ..before };
    let is_banned = before.state.is_down && !before.is_open;
    // This stands if the scheduler gives no answer, so that a slow one stops nothing.
    record.is_open = !is_banned;
    decide_on_ban(check, settings, &mut record, is_banned);
    record.state.is_published &=
        record.is_open == before.is_open && is_within(REPUBLISH_INTERVAL, record.published_at_ms);
    check.publish_and_save(settings, record);
}

/// With `fail_open`, a node that is down counts as passing while a steered resource could run nowhere else.
fn decide_on_ban(check: &Check, settings: &Settings, record: &mut Record, is_banned: bool) {
    if !(record.state.is_down && settings.fails_open) {
        (record.is_open, record.asked_at_ms) = (false, 0);
    } else if !is_within(ASK_INTERVAL, record.asked_at_ms) {
        let ask = || forecast::needs_node(cluster::read_cib()?, check.id(), check.node()?, is_banned);
        (record.is_open, record.asked_at_ms) = (ask().unwrap_or(record.is_open), now_ms());
    }
}

/// Clears a failing result, so that a stopped check bans no node. A passing result stays, so that restarting the check
/// moves no resource. That of a leader does not, because another node may lead by the time the check runs again.
pub fn stop(check: &Check) {
    let Record { state, .. } = check.store().load();
    if state.is_down || follows_leader(check.env) {
        check.publish_result(None);
    }
    if !state.notice.is_empty() || !state.is_published {
        check.publish_notice("");
    }
}

#[cfg(test)]
mod tests {
    use super::super::Kind;
    use super::*;
    use std::io::{Read, Write};

    #[test]
    fn a_node_that_does_not_lead_is_reported_only_while_it_gives_no_answer() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let refusal = "HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n";
        let answers = [refusal, "", refusal];
        std::thread::spawn(move || {
            for answer in answers {
                let mut stream = listener.accept().unwrap().0;
                assert!(stream.read(&mut [0; 1024]).unwrap() > 0);
                stream.write_all(answer.as_bytes()).unwrap();
            }
        });
        let env = Env::from_parameters(&[("url", &url), ("leader", "true"), ("fall", "1")]);
        let settings = Settings::read(&env, Kind::Node).unwrap();
        let mut state = State::default();
        for answer in answers {
            state.is_published = true;
            state = attempt(&settings, &state, settings.limits);
            assert!(state.is_down && !state.is_published, "{state:?}");
            assert_eq!(state.notice.starts_with("1/1 "), answer.is_empty(), "{state:?}");
        }
    }
}
