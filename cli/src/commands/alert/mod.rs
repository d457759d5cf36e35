//! `alert`: the table of verbs, and the commands that change or test alerts and their recipients.

pub mod config;

use super::{Acts, Noun, Verb, usage};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::{self, Groups, Pairs};
use rhapsody_ops::alert::{RecipientRequest, RemoveRecipientRequest, RemoveRequest, Request};
use rhapsody_ops::table;
use rhapsody_requests::services::AlertTest;

const CONFIG: &[&str] = &["-f", "--output-format"];
const CHANGE: &[&str] = &["-f", "--dry-run"];
const FORCEABLE_CHANGE: &[&str] = &["-f", "--dry-run", "--force"];

pub const NOUN: Noun = Noun {
    name: "alert",
    verbs: &[
        Verb::new("", Acts::Cluster, CONFIG, config::run),
        Verb::new("config", Acts::Cluster, CONFIG, config::run),
        Verb::new("show", Acts::Cluster, CONFIG, config::run),
        Verb::new("create", Acts::Cluster, CHANGE, create).says("Created an alert"),
        Verb::new("update", Acts::Cluster, CHANGE, update).says("Updated the alert {0}"),
        Verb::new("delete|remove", Acts::Cluster, CHANGE, remove).says("Deleted the alert {ids}"),
        Verb::new("test", Acts::Cluster, &["--request-timeout"], test),
        Verb::new("recipient add", Acts::Cluster, FORCEABLE_CHANGE, recipient_add)
            .says("Added a recipient to the alert {0}"),
        Verb::new("recipient update", Acts::Cluster, FORCEABLE_CHANGE, recipient_update),
        Verb::new("recipient delete|remove", Acts::Cluster, CHANGE, recipient_remove),
    ],
};

/// The pairs before any keyword, after `options`, and after `meta`.
struct Arguments {
    main: Pairs,
    options: Pairs,
    meta: Pairs,
}

/// Parses the arguments. `allowed` lists the names that may appear before the first keyword.
fn parse(words: &[String], allowed: &[&str]) -> Result<Arguments, Failure> {
    let groups = Groups::split(words, &["options", "meta"]);
    let main = grammar::pairs(&groups.head)?;
    if let Some((name, value)) = main.iter().find(|(name, _)| !allowed.contains(&name.as_str())) {
        return Err(Failure::Message(format!("Unexpected parameter '{name}={value}'")));
    }
    Ok(Arguments {
        main,
        options: grammar::pairs(&groups.flat("options"))?,
        meta: grammar::pairs(&groups.flat("meta"))?,
    })
}

fn create(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let arguments = parse(words, &["id", "path", "description"])?;
    let request = Request {
        alert_id: arguments.main.get("id").cloned(),
        path: arguments.main.get("path").cloned(),
        description: arguments.main.get("description").cloned(),
        instance_attribute_dict: arguments.options,
        meta_attribute_dict: arguments.meta,
    };
    context.change(table::ALERT_CREATE_ALERT, &request)
}

fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let arguments = parse(rest, &["path", "description"])?;
    let request = Request {
        alert_id: Some(id.clone()),
        path: arguments.main.get("path").cloned(),
        description: arguments.main.get("description").cloned(),
        instance_attribute_dict: arguments.options,
        meta_attribute_dict: arguments.meta,
    };
    context.change(table::ALERT_UPDATE_ALERT, &request)
}

fn remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    context.change(table::ALERT_REMOVE_ALERT, &RemoveRequest { alert_id_list: words.to_vec() })
}

fn test(context: &mut Context, words: &[String]) -> Done {
    if words.len() > 1 {
        return Err(usage());
    }
    context.run(rhapsody_requests::ALERT_TEST, &AlertTest::new(words.first().map(String::as_str)))
}

fn recipient_add(context: &mut Context, words: &[String]) -> Done {
    let [alert_id, rest @ ..] = words else { return Err(usage()) };
    if rest.is_empty() {
        return Err(usage());
    }
    let arguments = parse(rest, &["id", "value", "description"])?;
    let request = RecipientRequest {
        alert_id: alert_id.clone(),
        recipient_id: arguments.main.get("id").cloned(),
        recipient_value: arguments.main.get("value").cloned(),
        description: arguments.main.get("description").cloned(),
        instance_attribute_dict: arguments.options,
        meta_attribute_dict: arguments.meta,
        allow_same_value: context.options.force(),
    };
    context.change(table::ALERT_ADD_RECIPIENT, &request)
}

fn recipient_update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let arguments = parse(rest, &["value", "description"])?;
    let request = RecipientRequest {
        recipient_id: Some(id.clone()),
        recipient_value: arguments.main.get("value").cloned(),
        description: arguments.main.get("description").cloned(),
        instance_attribute_dict: arguments.options,
        meta_attribute_dict: arguments.meta,
        allow_same_value: context.options.force(),
        ..RecipientRequest::default()
    };
    context.change(table::ALERT_UPDATE_RECIPIENT, &request)
}

fn recipient_remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    let request = RemoveRecipientRequest { recipient_id_list: words.to_vec() };
    context.change(table::ALERT_REMOVE_RECIPIENT, &request)
}
