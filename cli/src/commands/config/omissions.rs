//! Warns of the parts of the CIB that an export leaves out.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_ops::expressible::{self, Part};
use rhapsody_requests::state::CibOf;

/// What an export covers.
pub enum Scope<'a> {
    All,
    /// A section of the CIB, such as `alerts`.
    Section(&'static str),
    /// The objects with these ids.
    Objects(Vec<&'a String>),
}

/// Prints the export's `own` warnings, and one for each further part in its scope that commands cannot express.
pub fn warn(context: &mut Context, scope: &Scope<'_>, own: &[String]) -> Done {
    let further = match context.cib()? {
        Some(cib) => warnings(cib, scope, own),
        None => warnings(&live_cib(context)?, scope, own),
    };
    own.iter().chain(&further).for_each(|warning| eprintln!("Warning: {warning}"));
    Ok(())
}

fn live_cib(context: &mut Context) -> Result<Cib, Failure> {
    let mut response = context.run_raw(rhapsody_requests::CLUSTER_CIB, &CibOf { scope: None })?;
    // The export has already said what is withheld from this user.
    response.reports.retain(|report| report.is_error());
    let text: String = context.decode_response(rhapsody_requests::CLUSTER_CIB, response)?;
    Cib::parse(&text).map_err(|error| Failure::Message(format!("invalid cib: {error}")))
}

fn warnings(cib: &Cib, scope: &Scope<'_>, own: &[String]) -> Vec<String> {
    let is_reported = |part: &Part<'_>| {
        let owner = part.owner(cib);
        let id = cib.attr(owner, "id").unwrap_or_default();
        let is_in_scope = match scope {
            Scope::All => true,
            Scope::Section(name) => std::iter::successors(Some(owner), |element| cib.parent(*element))
                .any(|element| cib.name(element) == *name),
            Scope::Objects(ids) => ids.iter().any(|exported| *exported == id),
        };
        // An object that has a warning gets more only for its attributes, which are easy to overlook.
        is_in_scope
            && (part.attribute.is_some() || !own.iter().any(|warning| warning.contains(&format!("'{id}'"))))
    };
    let warning = |part: Part<'_>| {
        let place = match cib.attr(part.owner(cib), "id").map(|id| format!("'{id}'")) {
            Some(owner) if !part.text.contains(&owner) => format!(" in {owner}"),
            _ => String::new(),
        };
        format!("Commands cannot express {}{place}; 'cluster cib' can", part.text)
    };
    expressible::missing(cib).into_iter().filter(is_reported).map(warning).collect()
}
