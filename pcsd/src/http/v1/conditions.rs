//! Conditional requests (RFC 9110, section 13): `If-Match`, `If-None-Match`, and the entity tags that they name.
//!
//! A tag is the configuration's version. If the representation includes status, `-HASH` follows, so that no 304
//! hides a change of the status. A write changes only the configuration, and so compares only the version.

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::route::{Action, Route};
use super::{table, view};
use crate::commands::{Sink, versions};
use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use std::hash::{DefaultHasher, Hasher};

/// The value of one header, from all of its lines.
#[derive(Debug, Clone, PartialEq)]
enum Tags {
    Any,
    List(Vec<Tag>),
}

#[derive(Debug, Clone, PartialEq)]
struct Tag {
    is_weak: bool,
    opaque: String,
}

#[derive(Clone)]
pub struct Conditions {
    if_match: Option<Tags>,
    if_none_match: Option<Tags>,
}

/// Builds an entity tag. `status` is the body, if that depends on more than the configuration.
pub fn etag(version: &str, status: Option<&[u8]>) -> Option<HeaderValue> {
    let suffix = status.map(|body| {
        let mut hasher = DefaultHasher::new();
        hasher.write(body);
        format!("-{:016x}", hasher.finish())
    });
    format!("\"{version}{}\"", suffix.unwrap_or_default()).try_into().ok()
}

impl Tag {
    fn version(&self) -> &str {
        self.opaque.split('-').next().unwrap_or_default()
    }
}

impl Tags {
    /// Parses a header. A tag without quotes is accepted, because the version is also a field of responses.
    fn parse(headers: &HeaderMap, name: HeaderName) -> Option<Tags> {
        headers.get(&name)?;
        let mut tags = Vec::new();
        for line in headers.get_all(name) {
            let (line, mut is_quoted) = (String::from_utf8_lossy(line.as_bytes()), false);
            let items = line.split(|letter: char| {
                is_quoted ^= letter == '"';
                letter == ',' && !is_quoted
            });
            for item in items.map(str::trim).filter(|item| !item.is_empty()) {
                if item == "*" {
                    return Some(Tags::Any);
                }
                let weak = item.strip_prefix("W/");
                tags.push(Tag {
                    is_weak: weak.is_some(),
                    opaque: weak.unwrap_or(item).trim_matches('"').to_owned(),
                });
            }
        }
        Some(Tags::List(tags))
    }

    fn any(&self, is_current: impl Fn(&Tag) -> bool) -> bool {
        match self {
            Tags::Any => true,
            Tags::List(tags) => tags.iter().any(is_current),
        }
    }
}

impl Conditions {
    pub fn from_headers(headers: &HeaderMap) -> Conditions {
        Conditions {
            if_match: Tags::parse(headers, header::IF_MATCH),
            if_none_match: Tags::parse(headers, header::IF_NONE_MATCH),
        }
    }

    /// Replaces the successful response to a GET with 412 or 304, if a condition is false.
    pub fn read(&self, mut response: Response) -> HandlerResult {
        if !response.status().is_success() {
            return Ok(response);
        }
        let etag = response.headers().get(header::ETAG).and_then(|etag| etag.to_str().ok());
        let is_current = |tag: &Tag| etag.is_some_and(|etag| etag.trim_matches('"') == tag.opaque);
        if self.if_match.as_ref().is_some_and(|tags| !tags.any(|tag| !tag.is_weak && is_current(tag))) {
            return Err(Problem::refused(412, "If-Match does not name the current ETag"));
        }
        if self.if_none_match.as_ref().is_some_and(|tags| tags.any(is_current)) {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            *response.body_mut() = Body::empty();
            response.headers_mut().remove(header::CONTENT_TYPE);
        }
        Ok(response)
    }

    /// Checks a write to something that exists and has no ETag.
    pub fn write_untagged(&self) -> Result<(), Problem> {
        match (&self.if_match, &self.if_none_match) {
            (Some(Tags::List(_)), _) => {
                Err(Problem::refused(412, "If-Match names an ETag, and this has none"))
            }
            (_, Some(Tags::Any)) => Err(Problem::refused(412, "If-None-Match is '*', and this exists")),
            _ => Ok(()),
        }
    }

    /// The versions of which `If-Match` requires one. A weak tag never matches.
    pub fn required_versions(&self) -> Option<Vec<String>> {
        let Some(Tags::List(tags)) = &self.if_match else { return None };
        Some(tags.iter().filter(|tag| !tag.is_weak).map(|tag| tag.version().to_owned()).collect())
    }

    /// Checks the other conditions of a write now, and has `sink` check them again atomically with the change.
    pub async fn guard(&self, call: &Call, route: &Route, sink: &Sink) -> Result<(), Problem> {
        if self.if_match != Some(Tags::Any) && self.if_none_match.is_none() {
            return Ok(());
        }
        let is_read = |other: &&Route| other.method == Method::GET && other.path == route.path;
        let read = table::ROUTES.iter().find(is_read).map(|read| read.action);
        let is_object = matches!(read, Some(Action::Get(_) | Action::GetItem(_)));
        if !is_object && !matches!(self.if_none_match, Some(Tags::List(_))) {
            // It exists if it can be read. That needs no CIB, and so works while the cluster is stopped.
            return read.map_or(Ok(()), |_| Conditions { if_match: None, ..self.clone() }.write_untagged());
        }
        let (conditions, id) = (self.clone(), call.id.clone());
        let check = move |cib: &Cib| {
            let missing = match read {
                Some(Action::Get(kind)) if kind.find(cib, &id).is_none() => Some(kind.not_found(&id)),
                Some(Action::GetItem(kind)) if kind.find(cib, &id).is_none() => Some(kind.not_found(&id)),
                _ => None,
            };
            let version = versions::of_cib(cib);
            let is_excluded = conditions
                .if_none_match
                .as_ref()
                .is_some_and(|tags| tags.any(|tag| tag.version() == version));
            match missing {
                Some(missing) if conditions.if_match == Some(Tags::Any) => Err(missing),
                _ if missing.is_some() || !is_excluded => Ok(()),
                _ if conditions.if_none_match == Some(Tags::Any) => {
                    Err(messages::request_refused("If-None-Match is '*', and the object exists"))
                }
                _ => Err(messages::request_refused(format!(
                    "If-None-Match names the current version, {version}"
                ))),
            }
        };
        check(&view::get(&call.app, &call.user).await?.cib).map_err(|message| Problem::new(412, message))?;
        sink.versions().condition = Some(Box::new(check));
        Ok(())
    }
}

/// The problem of a command, with status 412 if it failed because its [guard](Conditions::guard) refused the change.
pub fn refine(problem: Problem, sink: &Sink) -> Problem {
    sink.versions().unmet.take().map_or(problem, |message| Problem::new(412, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(lines: &[&[u8]]) -> Option<Tags> {
        let values = lines.iter().filter_map(|line| HeaderValue::from_bytes(line).ok());
        Tags::parse(&values.map(|value| (header::IF_MATCH, value)).collect(), header::IF_MATCH)
    }

    #[test]
    fn every_list_is_read_back_however_it_is_split_into_lines() {
        let opaques = ["0.5", "a,b", "*", "", "W/", "0.7-ff"];
        // Each bit pattern chooses the tags, their weakness and the separators.
        for choice in 0..4096_usize {
            let tag = |at: usize| Tag {
                is_weak: choice >> at & 1 == 1,
                opaque: opaques[(choice >> (3 + at)) % 6].into(),
            };
            let tags: Vec<Tag> = (0..3).map(tag).collect();
            let write = |(at, tag): (usize, &Tag)| {
                let separator = [",", " , ,\t", "\n", ", "][choice >> (6 + 2 * at) & 3];
                format!("{}\"{}\"{separator}", if tag.is_weak { "W/" } else { "" }, tag.opaque)
            };
            let text: String = tags.iter().enumerate().map(write).collect();
            let lines: Vec<&[u8]> = text.split('\n').map(str::as_bytes).collect();
            assert_eq!(parse(&lines), Some(Tags::List(tags)), "{text}");
        }
    }

    #[test]
    fn a_malformed_header_is_still_a_condition() {
        for line in [&b""[..], b"\"", b"\xff", b"W/"] {
            assert!(!parse(&[line]).unwrap().any(|tag| tag.version() == "0.5"));
        }
        assert_eq!((parse(&[]), parse(&[b" * "])), (None, Some(Tags::Any)));
    }
}
