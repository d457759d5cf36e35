//! Takes out the lines whose meaning depends on keepalived's variables, conditions and loops. Read as they stand, they
//! would be refused for the wrong reasons, or put a variable's name into a command.

use super::keywords;
use super::syntax::{Item, defined_variable, is_name_character};
use std::collections::BTreeSet;

/// Removes those lines and the definitions of variables. Returns a refusal for each line that matters.
pub fn remove(items: &mut Vec<Item>) -> Vec<String> {
    let mut filter = Filter::default();
    filter.take_definitions(items);
    filter.take_uses(items);
    filter.refusals
}

#[derive(Default)]
struct Filter {
    defined: BTreeSet<String>,
    refusals: Vec<String>,
}

impl Filter {
    fn take_definitions(&mut self, items: &mut Vec<Item>) {
        items.retain_mut(|item| {
            let variable = defined_variable(&item.keyword).map(str::to_owned);
            self.defined.extend(variable.clone());
            self.take_definitions(&mut item.block);
            variable.is_none()
        });
    }

    fn take_uses(&mut self, items: &mut Vec<Item>) {
        items.retain_mut(|item| {
            // A setting that is left out anyway may have any value, and any condition.
            if item.keyword.starts_with('@')
                && item.values.first().is_some_and(|keyword| is_left_out(keyword))
            {
                item.keyword = item.values.remove(0);
            }
            if is_left_out(&item.keyword) {
                return true;
            }
            let Some(cause) = self.cause(item) else {
                self.take_uses(&mut item.block);
                return true;
            };
            self.refusals.push(format!("{}: {cause}", item.location));
            false
        });
    }

    fn cause(&self, item: &Item) -> Option<String> {
        let keyword = item.keyword.as_str();
        if keyword.starts_with('@') {
            return Some(format!(
                "the condition {keyword} is not evaluated; give each node a file with its own lines"
            ));
        }
        if keyword.starts_with('~') {
            return Some(format!("the loop {keyword} is not expanded; write its lines out"));
        }
        // keepalived leaves an undefined variable in a command, where it may be meant for a shell.
        let is_command = keyword == "script" || keyword.starts_with("notify");
        let is_replaced = |name: &&str| !is_command || name.starts_with('_') || self.defined.contains(*name);
        let name = [&item.keyword]
            .into_iter()
            .chain(&item.values)
            .flat_map(|word| variables(word))
            .find(is_replaced)?;
        Some(format!("the variable ${name} is not expanded; write its value in its place"))
    }
}

fn is_left_out(keyword: &str) -> bool {
    keywords::is_unneeded(keyword) || keywords::MAIL.contains(&keyword)
}

/// The names of the variables that a word uses, as `$NAME` or `${NAME}`.
pub fn variables(word: &str) -> impl Iterator<Item = &str> {
    let names = word
        .split('$')
        .skip(1)
        .filter_map(|rest| rest.trim_start_matches('{').split(|c| !is_name_character(c)).next());
    names.filter(|name| name.starts_with(|c: char| !c.is_ascii_digit()))
}
