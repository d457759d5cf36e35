//! Conditional requests (RFC 9110, section 13): `If-Match`, `If-None-Match`, and the entity tags that they name.
//!
//! An entity tag is the version of the configuration, such as `"0.5"`. If the response also contains status, a hash of
//! its body is appended, as in `"0.5-HASH"`, so that a change of the status alone changes the tag too. A read compares
//! whole tags. A write changes only the configuration, and so ignores the hash.

use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::route::{Action, Route};
use super::{table, view};
use crate::run::{Sink, versions};
use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use rhapsody_cib::Cib;
use rhapsody_reports::{Message, messages};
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
    /// The text between the quotes.
    opaque: String,
}

/// The conditional headers of a request.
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

pub fn with_etag(mut response: Response, etag: Option<HeaderValue>) -> Response {
    response.headers_mut().extend(etag.map(|etag| (header::ETAG, etag)));
    response
}

impl Tag {
    /// The version of the configuration, without the hash.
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
            let line = String::from_utf8_lossy(line.as_bytes());
            for item in list_items(&line) {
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

    /// Whether the header is `*`, or lists a tag that `is_current`.
    fn any(&self, is_current: impl Fn(&Tag) -> bool) -> bool {
        match self {
            Tags::Any => true,
            Tags::List(tags) => tags.iter().any(is_current),
        }
    }
}

/// Splits a line at the commas outside quotes, and skips empty items.
fn list_items(line: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let items = line.split(move |letter: char| {
        is_quoted ^= letter == '"';
        letter == ',' && !is_quoted
    });
    items.map(str::trim).filter(|item| !item.is_empty())
}

impl Conditions {
    pub fn from_headers(headers: &HeaderMap) -> Conditions {
        Conditions {
            if_match: Tags::parse(headers, header::IF_MATCH),
            if_none_match: Tags::parse(headers, header::IF_NONE_MATCH),
        }
    }

    /// Replaces the successful response to a GET with 412 or 304, if a condition is false.
    pub fn apply_to_read(&self, mut response: Response) -> HandlerResult {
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
    pub fn check_untagged_write(&self) -> Result<(), Problem> {
        match (&self.if_match, &self.if_none_match) {
            (Some(Tags::List(_)), _) => {
                Err(Problem::refused(412, "If-Match names an ETag, and this has none"))
            }
            (_, Some(Tags::Any)) => Err(Problem::refused(412, "If-None-Match is '*', and this exists")),
            _ => Ok(()),
        }
    }

    /// The versions that `If-Match` lists, of which the configuration must have one. Weak tags are left out, because they
    /// never match. Returns `None` if the header is missing or `*`.
    pub fn required_versions(&self) -> Option<Vec<String>> {
        let Some(Tags::List(tags)) = &self.if_match else { return None };
        Some(tags.iter().filter(|tag| !tag.is_weak).map(|tag| tag.version().to_owned()).collect())
    }

    /// Enforces `If-Match: *` (the target must exist) and `If-None-Match` for a write. Versions in `If-Match` are not
    /// checked here; see [`Conditions::required_versions`].
    ///
    /// A condition that depends on the CIB is checked twice. The first check is made now, so that the request fails
    /// before the command has any effect. The condition is then stored in `sink`, and checked again atomically with the
    /// change. [`take_unmet`] returns the failure of that second check.
    pub async fn enforce_for_write(&self, call: &Call, route: &Route, sink: &Sink) -> Result<(), Problem> {
        if self.if_match != Some(Tags::Any) && self.if_none_match.is_none() {
            return Ok(());
        }
        // The target of a write is what a GET of the same path returns.
        let get_action = action_of_get(&route.path);
        let is_cib_object = matches!(get_action, Some(Action::Get(_)));
        let compares_versions = matches!(self.if_none_match, Some(Tags::List(_)));
        if !is_cib_object && !compares_versions {
            // Only the existence of the target matters, and the route table decides that. The CIB is not read, so this
            // also works on a stopped cluster.
            return match get_action {
                // A target such as `/v1/config` always exists, so only `If-None-Match: *` can fail.
                Some(_) => Conditions { if_match: None, ..self.clone() }.check_untagged_write(),
                // An action such as `/v1/cluster/start` has no target to check.
                None => Ok(()),
            };
        }
        let (conditions, id) = (self.clone(), call.id.clone());
        let check = move |cib: &Cib| conditions.check_write(cib, missing_object(get_action, cib, &id));
        check(&view::get(&call.app, &call.user).await?.cib).map_err(|message| Problem::new(412, message))?;
        sink.versions().condition = Some(Box::new(check));
        Ok(())
    }

    /// Checks a write to `cib`. `not_found` is the error to report if the target does not exist there.
    fn check_write(&self, cib: &Cib, not_found: Option<Message>) -> Result<(), Message> {
        if let Some(not_found) = not_found {
            return if self.if_match == Some(Tags::Any) { Err(not_found) } else { Ok(()) };
        }
        let version = versions::of_cib(cib);
        match &self.if_none_match {
            Some(Tags::Any) => Err(messages::request_refused("If-None-Match is '*', and the object exists")),
            Some(tags) if tags.any(|tag| tag.version() == version) => {
                Err(messages::request_refused(format!("If-None-Match names the current version, {version}")))
            }
            _ => Ok(()),
        }
    }
}

/// The action of the GET route with this path, if there is one.
fn action_of_get(path: &str) -> Option<Action> {
    let route = table::ROUTES.iter().find(|route| route.method == Method::GET && route.path == path);
    route.map(|route| route.action)
}

/// Returns the error of `get_action` if that reads an object which `cib` does not have.
fn missing_object(get_action: Option<Action>, cib: &Cib, id: &str) -> Option<Message> {
    match get_action? {
        Action::Get(kind) if kind.find(cib, id).is_none() => Some(kind.not_found(id)),
        _ => None,
    }
}

/// Takes the 412 problem out of `sink`, if the condition that [`Conditions::enforce_for_write`] stored there has
/// refused the command's change.
pub fn take_unmet(sink: &Sink) -> Option<Problem> {
    sink.versions().unmet.take().map(|message| Problem::new(412, message))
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
        const OPAQUES: [&str; 6] = ["0.5", "a,b", "*", "", "W/", "0.7-ff"];
        const SEPARATORS: [&str; 4] = [",", " , ,\t", "\n", ", "];
        // Bits 0 to 2 of `choice` make the three tags weak, bits 3 and up select their texts, and bits 6 to 11 select
        // their separators.
        for choice in 0..1_usize << 12 {
            let (mut tags, mut text) = (Vec::new(), String::new());
            for index in 0..3_usize {
                let is_weak = (choice >> index) & 1 == 1;
                let opaque = OPAQUES[(choice >> (3 + index)) % OPAQUES.len()];
                let separator = SEPARATORS[(choice >> (6 + 2 * index)) % SEPARATORS.len()];
                text += &format!("{}\"{opaque}\"{separator}", if is_weak { "W/" } else { "" });
                tags.push(Tag { is_weak, opaque: opaque.to_owned() });
            }
            let lines: Vec<&[u8]> = text.split('\n').map(str::as_bytes).collect();
            assert_eq!(parse(&lines), Some(Tags::List(tags)), "{text}");
        }
    }

    #[test]
    fn a_malformed_header_is_still_a_condition() {
        for line in [&b""[..], b"\"", b"\xff", b"W/"] {
            assert!(!parse(&[line]).unwrap().any(|tag| tag.version() == "0.5"));
        }
    }

    #[test]
    fn a_missing_header_is_no_condition_and_a_star_matches_any_tag() {
        assert_eq!(parse(&[]), None);
        assert_eq!(parse(&[b" * "]), Some(Tags::Any));
    }
}
