//! The course of one act: which device is to be told what next, and when it is won or lost.
//!
//! A level of several devices (two power supplies) is rebooted by switching all of them off, then all
//! of them on again: one after the other the node would never be without power. With the last `off`
//! the act is decided; that the node comes up again is a courtesy.

use super::levels::{Level, Member};
use super::wire::Word;
use crate::NodeId;
use std::collections::{BTreeSet, VecDeque};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    pub device: String,
    pub word: Word,
    /// The node is off already: a failure changes nothing.
    pub courtesy: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Course {
    levels: Vec<Level>,
    word: Option<Word>,
    /// Levels that have not been tried in this round, then the steps of the one that is.
    ahead: VecDeque<Level>,
    steps: VecDeque<Step>,
    /// Who has failed with a device: in a further round others are asked.
    failed: BTreeSet<(String, NodeId)>,
    failed_in_round: bool,
    /// All that has to be done is done.
    pub decided: bool,
    /// A device of this level has switched off: to call it off now would leave the node with one supply.
    pub half_way: bool,
    pub error: String,
    /// An `on` of an earlier act may yet arrive between two `off`: those before the last are repeated after it.
    pub repeats: bool,
    /// As it was once, which the simulation notices.
    pub in_turn: bool,
}

impl Course {
    pub fn new(levels: Vec<Level>, word: Word) -> Course {
        let ahead = levels.clone().into();
        let error = "no device can fence it".to_owned();
        Course { levels, word: Some(word), ahead, error, ..Course::default() }
    }

    /// What is left of an act that is decided.
    pub fn of_courtesies(devices: &[String]) -> Course {
        let on = |device: &String| Step { device: device.clone(), word: Word::On, courtesy: true };
        Course { steps: devices.iter().map(on).collect(), decided: true, ..Course::default() }
    }

    /// One of its levels has more than one device.
    pub fn takes_several(&self) -> bool {
        self.levels.iter().any(|level| level.len() > 1)
    }

    pub fn courtesies(&self) -> Vec<String> {
        self.steps.iter().filter(|step| step.courtesy).map(|step| step.device.clone()).collect()
    }

    /// The device whose turn it is. `None`: nothing is left to try, or everything is done.
    pub fn next(&mut self) -> Option<Step> {
        while self.steps.is_empty() && !self.decided {
            self.half_way = false;
            match self.ahead.pop_front() {
                Some(level) => {
                    self.steps = steps(&level, self.word?, self.in_turn);
                    if self.repeats {
                        self.repeat_offs(level.len());
                    }
                }
                None if std::mem::take(&mut self.failed_in_round) => self.ahead = self.levels.clone().into(),
                None => return None,
            }
        }
        self.steps.front().cloned()
    }

    fn repeat_offs(&mut self, devices: usize) {
        let first = self.steps.iter().take(devices.saturating_sub(1));
        let again: Vec<Step> = first.filter(|step| step.word == Word::Off).cloned().collect();
        let courtesies = self.steps.split_off(devices);
        self.steps.extend(again.into_iter().chain(courtesies));
    }

    /// The device of the present step did it. True if that decided the act.
    pub fn done(&mut self) -> bool {
        self.steps.pop_front();
        let now = !self.decided && self.steps.iter().all(|step| step.courtesy);
        self.decided |= now;
        self.half_way = !self.decided;
        now
    }

    /// This member failed with the device of the present step: the next level, then perhaps others.
    pub fn failed(&mut self, member: NodeId, why: String) {
        let Some(step) = self.steps.front() else { return };
        if step.courtesy {
            self.steps.pop_front();
            return;
        }
        self.failed_in_round |= self.failed.insert((step.device.clone(), member));
        self.error = why;
        self.steps.clear();
    }

    /// This member cannot use the device of the present step: another one may at once.
    pub fn cannot(&mut self, member: NodeId, why: String) {
        let Some(step) = self.steps.front() else { return };
        // What the device itself has said to another member tells more.
        if self.failed.iter().all(|(device, _)| *device != step.device) {
            self.error = why;
        }
        self.failed.insert((step.device.clone(), member));
    }

    /// Nobody is left who could use the device of the present step, or it is the wrong one.
    pub fn give_up_level(&mut self, why: Option<String>) {
        let courtesy = self.steps.pop_front().is_some_and(|step| step.courtesy);
        if !courtesy {
            self.steps.clear();
            if let Some(why) = why {
                self.error = why;
            }
        }
    }

    /// With the present step the act is decided.
    pub fn is_last(&self) -> bool {
        self.steps.iter().skip(1).all(|step| step.courtesy)
    }

    pub fn may_ask(&self, device: &str, member: NodeId) -> bool {
        !self.failed.contains(&(device.to_owned(), member))
    }
}

fn steps(level: &Level, word: Word, in_turn: bool) -> VecDeque<Step> {
    let step = |m: &Member, word, courtesy| Step { device: m.device.clone(), word, courtesy };
    if word != Word::Reboot || level.len() < 2 || in_turn {
        return level.iter().map(|m| step(m, word, false)).collect();
    }
    let off = level.iter().map(|m| step(m, Word::Off, false));
    let on = level.iter().filter(|m| m.comes_on).map(|m| step(m, Word::On, true));
    off.chain(on).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a+b c`: two levels. A device in capitals does not switch on again, `gone` is not there.
    fn course(text: &str, word: Word) -> Course {
        let member = |id: &str| Member { device: id.to_owned(), comes_on: id.to_uppercase() != id };
        Course::new(
            text.split_whitespace().map(|level| level.split('+').map(member).collect()).collect(),
            word,
        )
    }

    /// Plays a course; `fails` says which calls do, as `device word@member`. Members 1 and 2 are asked.
    fn play(mut course: Course, fails: &[&str]) -> String {
        let mut told = Vec::new();
        for _ in 0..50 {
            let Some(step) = course.next() else { break };
            if step.device == "gone" {
                course.give_up_level(Some("gone".to_owned()));
                continue;
            }
            let Some(member) = [1, 2].into_iter().find(|m| course.may_ask(&step.device, *m)) else {
                course.give_up_level(None);
                continue;
            };
            let call = format!("{} {}@{member}", step.device, step.word.as_str());
            if fails.contains(&call.as_str()) {
                told.push(format!("({call})"));
                course.failed(member, "no".to_owned());
            } else {
                told.push(call);
                if course.done() {
                    told.push("fenced".to_owned());
                }
            }
        }
        told.push(if course.decided { "end".to_owned() } else { format!("lost: {}", course.error) });
        told.join(", ")
    }

    #[test]
    fn two_power_supplies_are_off_at_once() {
        let two = |fails: &[&str]| play(course("a+b", Word::Reboot), fails);
        assert_eq!(two(&[]), "a off@1, b off@1, fenced, a on@1, b on@1, end");
        // It is off: that it does not come on again is no failure of the fencing.
        assert_eq!(two(&["a on@1"]), "a off@1, b off@1, fenced, (a on@1), b on@1, end");
        assert_eq!(two(&["b off@1", "b off@2"]), "a off@1, (b off@1), a off@1, (b off@2), a off@1, lost: no");
        assert_eq!(play(course("a+B", Word::Reboot), &[]), "a off@1, B off@1, fenced, a on@1, end");
        assert_eq!(play(course("a+b", Word::Off), &[]), "a off@1, b off@1, fenced, end");
        assert_eq!(play(course("a", Word::Reboot), &[]), "a reboot@1, fenced, end");
    }

    #[test]
    fn the_next_level_follows_then_other_members() {
        let (one, both) = (["a reboot@1"], ["a reboot@1", "b reboot@1"]);
        assert_eq!(play(course("a b", Word::Reboot), &one), "(a reboot@1), b reboot@1, fenced, end");
        let want = "(a reboot@1), (b reboot@1), a reboot@2, fenced, end";
        assert_eq!(play(course("a b", Word::Reboot), &both), want);
        assert_eq!(play(course("a+gone", Word::Reboot), &[]), "a off@1, lost: gone");
        assert_eq!(play(course("a+gone b", Word::Reboot), &[]), "a off@1, b reboot@1, fenced, end");
        assert_eq!(play(course("", Word::Reboot), &[]), "lost: no device can fence it");
    }
}
