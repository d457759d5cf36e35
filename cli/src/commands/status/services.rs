//! `status services [NAME]` and its short form `status NAME`: the table of the services, also for a pipe and as JSON.

use super::table::Table;
use super::{NOUN, full, glance, model};
use crate::commands::{self, missing, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::{Done, colour, misspelt, suggest};
use rhapsody_cib::Cib;
use rhapsody_readiness::problems;
use rhapsody_reports::conditions::Condition;
use rhapsody_status::Status;
use rhapsody_status::overview::Overview;

/// Writes `status NAME` out, if no command has that name.
pub fn expand(mut words: Vec<String>) -> Vec<String> {
    if let [noun, name] = &words[..]
        && noun == NOUN.name
        && misspelt::has_own_name()
        && commands::find(&words).is_none()
        && !missing::is_of_pcs(noun, name)
    {
        words.insert(1, "services".to_owned());
    }
    words
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let name = match words {
        [] => None,
        [name] => Some(name.as_str()),
        _ => return Err(usage()),
    };
    let overview = get(context).inspect_err(|_| name.into_iter().for_each(suggest_command))?;
    let services = match name {
        Some(name) => vec![overview.find(name).ok_or_else(|| unknown(&overview, name))?],
        None => Vec::from_iter(&overview.services),
    };
    if context.wants_json() {
        return context.json(&services);
    }
    let mut table = Table::new(overview.now);
    services.iter().for_each(|service| table.add(service, name.is_some()));
    overview.warnings.iter().for_each(|line| eprintln!("Warning: {line}"));
    colour::print_coloured(context, &glance::rows(&table).join("\n"))
}

fn get(context: &mut Context) -> Result<Overview, Failure> {
    let is_live = !context.options.has("-f") && context.held().is_none();
    if is_live && let Some(overview) = full::fetch(context)?.overview {
        return Ok(overview);
    }
    Ok(of_cib(None, &model::cib(context)?).0)
}

/// The overview and the problems that a CIB shows by itself.
pub fn of_cib(name: Option<&str>, cib: &Cib) -> (Overview, Vec<Condition>) {
    let (cib, now) = (cib.upgraded(), model::now());
    let cluster = rhapsody_scheduler::unpack(&cib, now);
    let problems = problems::of_cib(&cib, now, None);
    (Overview::new(name, &cib, &cluster, &Status::of(&cib, &cluster, now), &problems), problems)
}

fn unknown(overview: &Overview, name: &str) -> Failure {
    let services = overview.services.iter().chain(&overview.infrastructure);
    let ids = services.flat_map(|it| it.members.iter().map(|member| &member.id).chain([&it.id]));
    misspelt::among(name, &Vec::from_iter(ids.map(String::as_str)));
    suggest_command(name);
    Failure::Message(format!(
        "'{name}' is no service and no command of 'status'\nHint: 'rhapsody status services' lists the services, and \
         'rhapsody status --help' the commands"
    ))
}

/// The name may be a misspelt command.
fn suggest_command(name: &str) {
    if let Some(near) = suggest::nearest(name, NOUN.verbs.iter().map(|verb| verb.words)) {
        eprintln!("Hint: did you mean 'status {near}'?");
    }
}
