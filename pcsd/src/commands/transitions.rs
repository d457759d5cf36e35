//! The inputs of transitions that the nodes keep: which there are, and one of them as it is. Whoever was
//! the coordinator has those of its time.

use super::config::checkpoint::newest;
use super::hosts::{Nothing, unreachable_report, warn_unreachable};
use super::{Ctx, Done, Stop, cib};
use crate::peers::{self, Ask};
use crate::{cluster_files, sight};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_host::files;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::fmt::Display;
use std::io::Read;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

const TIME: Duration = Duration::from_secs(30);

/// This node's: their names, with the milliseconds since 1970 of when they were kept.
pub async fn part(ctx: &Ctx, _: Nothing) -> Done {
    Ok(Value::Object(kept(&ctx.app.paths.transitions())))
}

fn kept(folder: &Path) -> Map<String, Value> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let of_entry = |entry: std::fs::DirEntry| {
        let name = entry.file_name().into_string().ok().filter(|name| is_input(name))?;
        let at = entry.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
        Some((name, json!(at.as_millis() as u64)))
    };
    entries.filter_map(of_entry).collect()
}

fn is_input(name: &str) -> bool {
    name.starts_with("pe-") && name.ends_with(".bz2") && !name.contains('/')
}

/// By node, of all that answer.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done {
    let here = &ctx.app.host;
    let mut found = Map::new();
    found.insert(here.clone(), part(ctx, Nothing {}).await?);
    let others: Vec<String> =
        cluster_files::node_names(&ctx.app).into_iter().filter(|node| node != here).collect();
    let ask = Ask::command("rhapsody.transitions_part", &ctx.user, &json!({})).within(ctx.request_time(TIME));
    for (node, answer) in peers::ask_all(&ctx.app, &others, &ask).await {
        match answer.and_then(|answer| peers::result_of(&answer)) {
            Ok(names) => _ = found.insert(node, names),
            Err(error) => warn_unreachable(ctx, &node, "rhapsody.transitions_part", &error),
        }
    }
    Ok(Value::Object(found))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Input {
    /// This one, where none is named.
    #[serde(default)]
    node: Option<String>,
    name: String,
}

/// The CIB that a transition was made from, as far as this user may see it.
pub async fn input(ctx: &Ctx, params: Input) -> Done {
    let Input { node, name } = params;
    if let Some(node) = node.filter(|node| *node != ctx.app.host) {
        let ask = Ask::command("rhapsody.transition_input", &ctx.user, &json!({ "name": name }));
        for (node, answer) in peers::ask_all(&ctx.app, &[node], &ask.within(ctx.request_time(TIME))).await {
            match answer.and_then(|answer| peers::result_of(&answer)) {
                Ok(xml) => return Ok(xml),
                Err(error) => {
                    ctx.report(unreachable_report(&node, "rhapsody.transition_input", &error));
                }
            }
        }
        return Err(Stop);
    }
    let path = ctx.app.paths.transitions().join(&name);
    let read = || {
        let file = std::fs::File::open(&path)?;
        std::io::read_to_string(bzip2::read::BzDecoder::new(file).take(files::FILE_BYTES_MAX))
    };
    let read = if is_input(&name) { read() } else { Err(std::io::ErrorKind::NotFound.into()) };
    let failed = |error: &dyn Display| ctx.stop(messages::transition_input_not_read(&name, error));
    let xml = read.map_err(|error| failed(&error))?;
    if ctx.user.is_superuser() {
        return Ok(Value::from(xml));
    }
    let cib = Cib::parse(&xml).map_err(|error| failed(&error))?;
    let now = newest(ctx).await?;
    let seen = sight::of_earlier(&ctx.app, &ctx.user, &now, cib);
    Ok(Value::from(seen.ok_or_else(|| cib::nothing_seen(ctx))?.to_xml()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inputs_are_known_by_their_names() {
        let folder = crate::testing::folder("transitions");
        for name in ["pe-input-3.bz2", "pe-input-4.bz2.tmp", "notes"] {
            std::fs::write(folder.join(name), "").unwrap();
        }
        assert_eq!(kept(&folder).keys().collect::<Vec<_>>(), ["pe-input-3.bz2"]);
        assert!(kept(&folder.join("nowhere")).is_empty());
        assert!(!is_input("pe-/../../secret.bz2"));
    }
}
