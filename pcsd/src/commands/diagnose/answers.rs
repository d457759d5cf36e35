//! The step "It answers", from the attempts of a health check on the service's node and from another one.

use super::node::network::Attempt;
use rhapsody_inspect::diagnosis::notes::{Notes, Step, Weight, ago};
use rhapsody_inspect::diagnosis::sockets::Listener;
use std::net::{IpAddr, SocketAddr};

/// One attempt of a check, or why there was none.
pub struct Tried {
    pub check: String,
    pub node: String,
    /// The service's address, if the request went there from another node.
    pub at: Option<IpAddr>,
    pub attempt: Result<Attempt, String>,
}

/// The ports at which another node has got an answer.
pub fn reached(tried: &[Tried], at: Option<IpAddr>) -> Vec<u16> {
    let outside = tried.iter().filter(|it| it.at.is_some() && (at.is_none() || it.at == at));
    outside
        .filter_map(|it| it.attempt.as_ref().ok())
        .filter(|it| it.is_connected())
        .map(|it| it.port)
        .collect()
}

/// `listeners` are the service's sockets on the node that has its address.
pub fn judge(notes: &mut Notes, tried: &[Tried], listeners: &[&Listener], now: i64) {
    let mut add = |weight, text: String| notes.add(Step::Answer, weight, text);
    for Tried { check, node, at, attempt } in tried {
        let same_check = || tried.iter().filter(|it| it.check == *check);
        let attempt = match attempt {
            Ok(attempt) if !attempt.is_elsewhere => attempt,
            Ok(_) if same_check().any(|it| it.attempt.as_ref().is_ok_and(|it| !it.is_elsewhere)) => continue,
            Ok(_) => {
                add(Weight::Skipped, format!("the check {check}, because its URL names another machine"));
                continue;
            }
            Err(reason) => {
                add(Weight::Skipped, format!("the check {check} from {node}: {reason}"));
                continue;
            }
        };
        if let Some(expiry_s) = attempt.expiry_s.and_then(|it| i64::try_from(it).ok()).filter(|it| *it < now)
        {
            let (port, when) = (attempt.port, ago((now - expiry_s).max(120)));
            add(Weight::Cause, format!("the certificate that is served on port {port} has expired, {when}"));
        }
        let place = match at {
            Some(ip) => format!("from {node} at {}", SocketAddr::new(*ip, attempt.port)),
            None => format!("on {node} itself"),
        };
        let Some(failure) = &attempt.failure else {
            add(Weight::Sound, format!("the check {check} passes {place}"));
            continue;
        };
        let text = format!("the check {check} fails {place}: {failure}");
        let inside = same_check().filter(|it| it.at.is_none()).filter_map(|it| it.attempt.as_ref().ok());
        let fails_inside = inside.filter(|it| !it.is_elsewhere).map(|it| it.failure.is_some()).next();
        let is_served =
            |ip| listeners.iter().any(|it| it.is_tcp && it.address.port() == attempt.port && it.takes(ip));
        match *at {
            Some(ip) if fails_inside == Some(false) && !attempt.is_connected() && is_served(ip) => {
                let port = attempt.port;
                add(
                    Weight::Guess,
                    format!("a firewall or the network blocks port {port} of {ip}, because {text}"),
                );
            }
            _ if attempt.is_cut_short => {
                add(Weight::Doubt, format!("{text}, but the check itself waits longer"))
            }
            None => add(Weight::Symptom, text),
            Some(_) if attempt.names_address || fails_inside == Some(true) => add(Weight::Symptom, text),
            Some(_) if attempt.status.is_some_and(|status| status >= 500) => add(Weight::Guess, text),
            Some(_) => add(Weight::Doubt, format!("{text}. It may be meant for the loopback address alone")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attempt(status: Option<u16>) -> Attempt {
        Attempt {
            port: 80,
            status,
            failure: (status != Some(200)).then(|| "bad".to_owned()),
            ..Attempt::default()
        }
    }

    fn judged(inside: Attempt, outside: Attempt, listens_on: &str) -> Weight {
        let tried =
            |at, attempt| Tried { check: "c".to_owned(), node: "n".to_owned(), at, attempt: Ok(attempt) };
        let address = listens_on.parse().unwrap();
        let listener = Listener { address, is_tcp: true, is_v6_only: false, is_closed: false, queue: None };
        let mut notes = Notes::default();
        judge(
            &mut notes,
            &[tried(None, inside), tried("192.0.2.1".parse().ok(), outside)],
            &[&listener],
            1000,
        );
        notes.0.iter().map(|note| note.weight).min().unwrap()
    }

    #[test]
    fn a_check_for_the_loopback_address_proves_no_fault_from_outside() {
        assert_eq!(judged(attempt(Some(200)), attempt(Some(403)), "0.0.0.0:80"), Weight::Doubt);
        assert_eq!(judged(attempt(Some(200)), attempt(None), "127.0.0.1:80"), Weight::Doubt);
        assert_eq!(judged(attempt(Some(200)), attempt(None), "0.0.0.0:80"), Weight::Guess);
        let named = Attempt { names_address: true, ..attempt(Some(403)) };
        assert_eq!(judged(attempt(Some(200)), named, "0.0.0.0:80"), Weight::Symptom);
        assert_eq!(judged(attempt(Some(502)), attempt(Some(502)), "0.0.0.0:80"), Weight::Symptom);
    }

    #[test]
    fn a_certificate_is_a_cause_only_once_it_has_expired() {
        for (expiry_s, weight) in [(999, Weight::Cause), (1001, Weight::Sound), (u64::MAX, Weight::Sound)] {
            let served = Attempt { expiry_s: Some(expiry_s), ..attempt(Some(200)) };
            assert_eq!(judged(attempt(Some(200)), served, "0.0.0.0:80"), weight);
        }
    }
}
