//! A renewed login may lead to a twin, because its name now resolves to another machine with the same certificate.

use super::Memory;
use crate::client::survey::{Answer, Survey};

/// What `host auth` has found out about the logins that it has stored.
#[derive(Default)]
pub struct NewLogins<'a> {
    /// They are new, or have another address or certificate. They keep neither their context nor a choice.
    pub replaced: Vec<&'a str>,
    /// Their hosts have accepted the former token.
    pub recognized: Vec<&'a str>,
    /// Their hosts have not. An expired token looks the same as one of another machine.
    pub unrecognized: Vec<&'a str>,
}

impl Memory {
    /// Like [`Memory::learn_anew`]. A host that looks as before, but has not accepted the former token or shows another
    /// UUID, takes the choice from its context, unless another host of that context confirms it.
    pub fn learn_logins(&mut self, survey: &mut Survey, named: &[&str], logins: &NewLogins) {
        self.hosts.retain(|name, _| !logins.replaced.contains(&name.as_str()));
        let has_other_uuid = |it: &Answer| {
            let recorded = self.cluster_of(&it.host).and_then(|cluster| cluster.uuid.as_ref());
            recorded.is_some() && recorded != it.summary.cluster_uuid.as_ref()
        };
        let is_doubtful = |it: &Answer| {
            logins.unrecognized.contains(&it.host.as_str())
                || (logins.recognized.contains(&it.host.as_str()) && has_other_uuid(it))
        };
        let is_of_choice = |it: &Answer| self.context_of(&it.host).is_some_and(|its| self.is_chosen(&its));
        let is_confirmed = |host: &Answer| {
            let mut witnesses = survey.answers.iter().filter(|it| is_of_choice(it) && !is_doubtful(it));
            witnesses.any(|it| survey.are_together(it, host))
        };
        // A host that is plainly in another cluster, or in none, leaves its context anyway.
        let looks_as_before = |it: &Answer| it.summary.cluster_name.is_some() && self.check(it).is_ok();
        let doubtful: Vec<&Answer> =
            survey.answers.iter().filter(|it| is_doubtful(it) && looks_as_before(it)).collect();
        let loses_choice = doubtful.iter().any(|it| is_of_choice(it) && !is_confirmed(it));
        let doubtful: Vec<(String, bool)> =
            doubtful.into_iter().map(|it| (it.host.clone(), has_other_uuid(it))).collect();

        for (host, has_other_uuid) in doubtful {
            let own = self.next_number();
            if has_other_uuid {
                self.hosts.remove(&host);
            } else if let Some(record) = self.hosts.get_mut(&host).filter(|it| it.circle.is_some()) {
                // Earlier confirmations may have been of another machine.
                record.circle = Some(own);
            }
        }
        if loses_choice {
            // Without any choice, commands would go to this machine. One without a context refuses them.
            let unused = self.next_number();
            self.choice.iter_mut().for_each(|choice| choice.context = unused);
        }
        self.learn_anew(survey, named);
    }
}
