//! The step "One machine has its address".
//!
//! The node that has the address probes first. Another node probes only if nobody has answered that, because an answer
//! of a foreign machine would replace the entry in its own neighbour cache.

use super::node::network::{Answer, Survey};
use rhapsody_inspect::diagnosis::notes::{Notes, Step, Weight};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// What the nodes know of an address that the cluster has on `holder`.
pub struct Seen {
    pub ip: IpAddr,
    pub holder: String,
    /// Its resource puts it on the loopback interface, so only a route leads to it.
    pub is_routed: bool,
    /// Each node's survey, or why there is none.
    pub surveys: BTreeMap<String, Result<Survey, String>>,
    /// The node that stands in for a client, and what it has heard.
    pub visit: Option<(String, Result<Survey, String>)>,
}

impl Seen {
    fn of_holder(&self) -> Option<&Survey> {
        self.surveys.get(&self.holder)?.as_ref().ok()
    }

    /// The hardware addresses to which a request may be sent.
    pub fn holder_macs(&self) -> BTreeSet<String> {
        self.of_holder().map(|survey| survey.macs.clone()).unwrap_or_default()
    }

    fn responding(&self) -> impl Iterator<Item = (&String, &Survey)> {
        self.surveys.iter().filter_map(|(node, survey)| Some((node, survey.as_ref().ok()?)))
    }

    /// Whether another machine is known to have the address, or to answer for it.
    pub fn is_contested(&self) -> bool {
        self.responding().any(|(node, survey)| {
            survey.answers.iter().flatten().next().is_some()
                || (*node != self.holder && survey.interface.is_some())
        })
    }

    /// The first of `nodes` that can stand in for a client.
    pub fn visitor<'a>(&self, mut nodes: impl Iterator<Item = &'a String>) -> Option<&'a String> {
        nodes.find(|node| **node != self.holder && self.surveys.get(*node).is_some_and(Result::is_ok))
    }
}

/// `is_reached` says that a health check has got an answer at the address from another node.
pub fn judge(notes: &mut Notes, seen: &Seen, is_reached: bool) {
    let Seen { ip, holder, .. } = seen;
    let mut add = |weight, text: String| notes.add(Step::Address, weight, text);
    match seen.surveys.get(holder) {
        Some(Ok(Survey { interface: None, is_on_loopback: true, .. })) if seen.is_routed => {
            add(
                Weight::Sound,
                format!("{ip} is on the loopback interface of {holder}, as its resource says"),
            );
        }
        Some(Ok(Survey { interface: None, is_on_loopback: true, .. })) => {
            add(Weight::Cause, format!("{ip} is only on the loopback interface of {holder}"));
        }
        Some(Ok(Survey { interface: None, .. })) => {
            add(
                Weight::Cause,
                format!("{ip} is on no interface of {holder}, although the cluster has it there"),
            );
        }
        Some(Ok(Survey { interface: Some(name), is_link_down: true, .. })) => {
            add(Weight::Cause, format!("{ip} is on {name} of {holder}, which is down or has no carrier"));
        }
        Some(Ok(Survey { interface: Some(name), .. })) => {
            add(Weight::Detail, format!("{ip} is on {name} of {holder}"))
        }
        Some(Err(reason)) => add(Weight::Skipped, format!("the interfaces of {holder}: {reason}")),
        None => {}
    }
    for (node, survey) in seen.responding().filter(|(node, _)| *node != holder) {
        if let Some(name) = &survey.interface {
            add(Weight::Cause, format!("{ip} is on {name} of {node} too, although it belongs on {holder}"));
        }
    }
    let visit = seen.visit.as_ref().and_then(|(node, survey)| Some((node, survey.as_ref().ok()?)));
    let heard = seen.responding().chain(visit).flat_map(|(_, survey)| survey.answers.iter().flatten());
    let own = seen.holder_macs();
    let others: BTreeSet<&Answer> = heard.filter(|answer| !own.contains(&answer.mac)).collect();
    for answer in &others {
        if let Some((weight, text)) = judge_answer(seen, answer) {
            add(weight, text);
        }
    }
    if !others.is_empty() || seen.is_contested() {
        return;
    }
    if seen.is_routed {
        return add(Weight::Skipped, format!("the routes to {ip}"));
    }
    let holder_has_probed = seen.of_holder().is_some_and(|survey| survey.answers.is_some());
    if holder_has_probed {
        add(Weight::Sound, format!("no other machine answers for {ip}"));
    }
    match &seen.visit {
        Some((node, Ok(Survey { answers: Some(answers), .. }))) => match answers.first() {
            Some(answer) => {
                add(Weight::Sound, format!("{holder} answers the probe of {node}, with {}", answer.mac))
            }
            None if is_reached => {
                add(Weight::Detail, format!("{node} reaches it, but gets no answer to a probe"))
            }
            None => {
                let text = format!(
                    "nobody answers the probe of {node} for {ip}. It may be on the wrong interface, or be filtered. \
                     A cloud's network can look the same"
                );
                add(Weight::Guess, text);
            }
        },
        Some((node, Ok(Survey { obstacle, .. }))) => {
            add(
                Weight::Skipped,
                format!("a probe from {node}: {}", obstacle.as_deref().unwrap_or("none was sent")),
            );
        }
        Some((node, Err(reason))) => add(Weight::Skipped, format!("a probe from {node}: {reason}")),
        None => add(Weight::Skipped, "a probe from another node, because none responds".to_owned()),
    }
}

/// Judges an answer that is not known to be the holder's. A node that has the address is reported already.
fn judge_answer(seen: &Seen, Answer { mac, is_proxy }: &Answer) -> Option<(Weight, String)> {
    let Seen { ip, holder, .. } = seen;
    if let Some((node, survey)) = seen.responding().find(|(_, survey)| survey.macs.contains(mac)) {
        let text = format!("{node} answers for {ip} with {mac}, from its loopback interface or as a proxy");
        return survey.interface.is_none().then_some((Weight::Guess, text));
    }
    if *is_proxy {
        let text =
            format!("{mac} answers for {ip} and for other addresses, as proxy ARP or a cloud's network does");
        return Some((Weight::Doubt, format!("{text}, so the probe is inconclusive")));
    }
    if seen.of_holder().is_none() {
        return Some((Weight::Doubt, format!("{mac} answers for {ip}, and may be an interface of {holder}")));
    }
    let silent: Vec<&str> =
        seen.surveys.iter().filter(|(_, it)| it.is_err()).map(|(node, _)| node.as_str()).collect();
    let text = match silent[..] {
        [] => format!(
            "a foreign machine with the hardware address {mac} answers for {ip}, which belongs on {holder}"
        ),
        _ => format!(
            "another machine with the hardware address {mac} answers for {ip}, which belongs on {holder}. \
             It may be {}, whose interfaces are unknown",
            silent.join(" or ")
        ),
    };
    Some((Weight::Cause, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn survey(macs: &[&str], has_it: bool, answers: Option<&[(&str, bool)]>) -> Result<Survey, String> {
        let answer = |(mac, is_proxy): &(&str, bool)| Answer { mac: (*mac).to_owned(), is_proxy: *is_proxy };
        Ok(Survey {
            macs: macs.iter().map(|mac| (*mac).to_owned()).collect(),
            interface: has_it.then(|| "eth0".to_owned()),
            answers: answers.map(|all| all.iter().map(answer).collect()),
            ..Survey::default()
        })
    }

    /// The heaviest note for an address on n1, with what n2 has and hears.
    fn judged(n1: Result<Survey, String>, n2_has_it: bool, heard: &[(&str, bool)]) -> (Weight, String) {
        let surveys = [("n1".to_owned(), n1), ("n2".to_owned(), survey(&["b"], n2_has_it, None))].into();
        let mut seen = Seen {
            ip: "192.0.2.1".parse().unwrap(),
            holder: "n1".to_owned(),
            is_routed: false,
            surveys,
            visit: None,
        };
        seen.visit = (!seen.is_contested()).then(|| ("n2".to_owned(), survey(&["b"], false, Some(heard))));
        let mut notes = Notes::default();
        judge(&mut notes, &seen, false);
        notes.0.into_iter().map(|note| (note.weight, note.text)).min().unwrap()
    }

    #[test]
    fn no_interface_of_a_node_is_foreign() {
        let n1 = |answers| survey(&["a", "a2"], true, Some(answers));
        assert_eq!(judged(n1(&[]), false, &[("a", false), ("a2", false)]).0, Weight::Sound);
        let (weight, text) = judged(n1(&[("b", false)]), true, &[]);
        assert!(weight == Weight::Cause && text.contains("of n2 too"), "{text}");
        assert_eq!(judged(Err("down".to_owned()), false, &[("a", false)]).0, Weight::Doubt);
    }

    #[test]
    fn an_address_on_the_loopback_interface_is_a_cause_unless_its_resource_puts_it_there() {
        for (is_routed, is_on_loopback, weight) in
            [(true, true, Weight::Sound), (true, false, Weight::Cause), (false, true, Weight::Cause)]
        {
            let surveys = [("n1".to_owned(), Ok(Survey { is_on_loopback, ..Survey::default() }))].into();
            let (ip, holder, mut notes) = ("192.0.2.1".parse().unwrap(), "n1".to_owned(), Notes::default());
            judge(&mut notes, &Seen { ip, holder, is_routed, surveys, visit: None }, false);
            assert_eq!(notes.0[0].weight, weight);
        }
    }

    #[test]
    fn a_foreign_answer_is_a_cause_unless_it_comes_from_a_proxy() {
        let n1 = |answers| survey(&["a"], true, Some(answers));
        for (weight, text) in
            [judged(n1(&[("x", false)]), false, &[]), judged(n1(&[]), false, &[("x", false)])]
        {
            assert!(weight == Weight::Cause && text.contains("foreign machine with the hardware address x"));
        }
        assert_eq!(judged(n1(&[("x", true)]), false, &[]).0, Weight::Doubt);
        assert_eq!(judged(n1(&[]), false, &[]).0, Weight::Guess);
    }
}
