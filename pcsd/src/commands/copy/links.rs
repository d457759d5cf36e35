//! Follows links as this node would have them after its changes.

use super::limits::Identity;
use super::tree::{Tree, unreadable};
use rhapsody_procedures::copy::{Content, LinkQuery, Route, Routes, digest, is_within};
use rhapsody_requests::copy::BYTES_MAX;
use std::collections::BTreeMap;
use std::io::ErrorKind;

/// The kernel follows no more.
const LINKS_MAX: usize = 40;

type Steps = Vec<(String, Content)>;

pub fn follow(tree: &Tree, query: &LinkQuery) -> Result<Routes, String> {
    let mut routes = Routes::new();
    for (link, compares_entries) in &query.links {
        let Some(mut steps) = resolve(tree, link, &query.changes)? else { continue };
        if let Some((path, content @ Content::Directory)) = steps.last_mut().filter(|_| *compares_entries)
            && !query.roots.iter().any(|root| is_within(path, root) || is_within(root, path))
            && let Ok(entries) = tree.list(std::slice::from_ref(path), &[], &Identity::default())
        {
            let contents: Vec<_> =
                entries.iter().map(|(path, found)| (path, &found.version.content)).collect();
            *content = Content::File(digest(serde_json::json!(contents).to_string().as_bytes()));
        }
        let now = resolve(tree, link, &BTreeMap::new())?;
        let works_now = now.is_none_or(|steps| steps.last().is_some_and(|(_, end)| *end != Content::Absent));
        routes.insert(link.clone(), Route::new(steps, works_now));
    }
    Ok(routes)
}

/// Returns `None` for a way into a place that is never copied. Such a place differs between nodes, and may hang.
fn resolve(tree: &Tree, link: &str, changes: &BTreeMap<String, Content>) -> Result<Option<Steps>, String> {
    let names = |text: &str| Vec::from_iter(text.rsplit('/').map(str::to_owned));
    let (mut pending, mut path, mut steps, mut followed) = (names(link), String::new(), Steps::new(), 0);
    let leave = |path: &mut String| path.truncate(path.rfind('/').unwrap_or_default());
    while let Some(name) = pending.pop() {
        match name.as_str() {
            "" | "." => continue,
            ".." => {
                leave(&mut path);
                continue;
            }
            _ => path = format!("{path}/{name}"),
        }
        if tree.is_forbidden(&path) {
            return Ok(None);
        }
        let content = changes.get(&path).cloned().map_or_else(|| read(tree, &path), Ok)?;
        steps.push((path.clone(), content.clone()));
        match content {
            Content::Directory => {}
            Content::Link(text) if followed < LINKS_MAX => {
                followed += 1;
                if text.starts_with('/') {
                    path.clear()
                } else {
                    leave(&mut path)
                }
                pending.extend(names(&text));
            }
            Content::File(_) | Content::Special | Content::Absent if pending.is_empty() => {
                return Ok(Some(steps));
            }
            _ => {
                let rest = pending.iter().rev().map(|name| format!("/{name}"));
                steps.push((std::iter::once(path).chain(rest).collect(), Content::Absent));
                return Ok(Some(steps));
            }
        }
    }
    if steps.last().is_none_or(|(last, _)| *last != path) {
        steps.push((path, Content::Directory));
    }
    Ok(Some(steps))
}

/// A file that is too large for a copy is compared by its size.
fn read(tree: &Tree, path: &str) -> Result<Content, String> {
    match tree.real_path(path).symlink_metadata() {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(Content::Absent)
        }
        Err(error) => Err(unreadable(path, error)),
        Ok(metadata) if metadata.is_dir() => Ok(Content::Directory),
        Ok(metadata) if metadata.len() > BYTES_MAX => Ok(Content::File(format!("{} bytes", metadata.len()))),
        Ok(_) => Ok(tree.open_way(path)?.read().map_err(|error| unreadable(path, error))?.version.content),
    }
}
