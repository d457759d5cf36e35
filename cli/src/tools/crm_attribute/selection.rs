//! Determines which attributes the options of `crm_attribute` select.

use crate::tools::args::Args;
use crate::tools::attributes::{self, Attribute, Location};
use crate::tools::exit::{Exit, Problem};
use crate::tools::store::Store;
use regex::Regex;
use rhapsody_cib::Cib;

/// The attributes that the command line selects. A field that is `None` does not limit the selection.
#[derive(Clone)]
pub struct Selection {
    pub location: Location,
    pub name: Option<String>,
    /// The pattern for names. It takes precedence over `name`.
    pub pattern: Option<Regex>,
    pub set_id: Option<String>,
    /// The id of the one attribute to select or create.
    pub id: Option<String>,
}

impl Selection {
    /// `store` provides the name of the local node.
    pub fn parse(args: &Args, store: &mut Store) -> Result<Selection, Problem> {
        Ok(Selection {
            location: parse_location(args, store)?,
            name: parse_name(args)?,
            pattern: args.value("pattern").map(parse_pattern).transpose()?,
            set_id: args.value("set-name").map(str::to_owned),
            id: args.value("id").or(args.value("attr-id")).map(str::to_owned),
        })
    }

    pub fn required_name(&self) -> Result<&str, Problem> {
        self.name.as_deref().ok_or_else(|| Problem::usage("the name of the attribute is needed (-n NAME)"))
    }

    /// Returns the node if the selection is for its transient attributes in a running cluster. The engine manages
    /// those, so they are not edited in the CIB.
    pub fn live_node(&self, store: &Store) -> Option<&str> {
        match &self.location {
            Location::Transient { node } if !store.is_file() => Some(node.as_str()),
            _ => None,
        }
    }

    /// Returns the selected attributes in the store's CIB. Fails for an unknown node.
    pub fn read(&self, store: &mut Store) -> Result<Vec<Attribute>, Problem> {
        let cib = store.cib()?;
        if let Location::Node { node, .. } | Location::Transient { node } = &self.location {
            attributes::node_id(&cib, node)?;
        }
        Ok(self.find(&cib))
    }

    /// Returns the selected attributes that exist in `cib`.
    pub fn find(&self, cib: &Cib) -> Vec<Attribute> {
        let mut matching =
            attributes::find(cib, &self.location, self.set_id.as_deref(), &|name| self.matches_name(name));
        matching.retain(|attribute| self.id.as_ref().is_none_or(|id| *id == attribute.id));
        matching
    }

    fn matches_name(&self, candidate: &str) -> bool {
        match &self.pattern {
            Some(pattern) => pattern.is_match(candidate),
            None => self.name.as_ref().is_none_or(|name| name == candidate),
        }
    }
}

fn parse_pattern(text: &str) -> Result<Regex, Problem> {
    Regex::new(text).map_err(|error| Problem::usage(format!("'{text}' is not a valid pattern: {error}")))
}

fn parse_name(args: &Args) -> Result<Option<String>, Problem> {
    if args.has("promotion") {
        return Ok(Some(format!("master-{}", promoted_resource(args)?)));
    }
    Ok(args.value("name").or(args.value("attr-name")).map(str::to_owned))
}

/// Returns the resource of a promotion score: the named one, or the one whose agent is calling. An instance number
/// stays in the name, because only instances of a unique clone have one, and each of those has its own score.
fn promoted_resource(args: &Args) -> Result<String, Problem> {
    if let Some(resource) = args.value("promotion").filter(|resource| !resource.is_empty()) {
        return Ok(resource.to_owned());
    }
    let caller = std::env::var("OCF_RESOURCE_INSTANCE").ok().filter(|resource| !resource.is_empty());
    caller.ok_or_else(|| Problem::usage("-p/--promotion needs a resource id, unless an OCF agent calls it"))
}

/// How long a node attribute lasts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lifetime {
    /// A transient attribute, in the section `status`.
    Reboot,
    /// A permanent attribute, in the section `nodes`.
    Forever,
}

impl Lifetime {
    /// Both `--lifetime` and `--type` accept the name of a lifetime or of its section.
    fn parse(text: &str) -> Option<Lifetime> {
        match text {
            "reboot" | "status" => Some(Lifetime::Reboot),
            "forever" | "nodes" => Some(Lifetime::Forever),
            _ => None,
        }
    }
}

/// The options that, even without `--type`, select node attributes instead of cluster options.
const NODE_OPTIONS: &[&str] = &["node", "uname", "lifetime", "utilization", "promotion", "pattern"];

/// Derives the location from `--type`, `--lifetime`, `--node` and the other options.
fn parse_location(args: &Args, store: &mut Store) -> Result<Location, Problem> {
    let lifetime = args.value("lifetime").map(parse_lifetime).transpose()?;
    let section_lifetime = match args.value("type") {
        Some("crm_config") => return Ok(Location::Options("crm_config")),
        Some("rsc_defaults") => return Ok(Location::Options("rsc_defaults")),
        Some("op_defaults") => return Ok(Location::Options("op_defaults")),
        Some("tickets") => return Err(Problem::unimplemented("-t tickets")),
        Some(section) => Some(Lifetime::parse(section).ok_or_else(|| invalid_section(section))?),
        None if args.has_any(NODE_OPTIONS) => None,
        None => return Ok(Location::Options("crm_config")),
    };
    let node = match args.value("node").or(args.value("uname")) {
        None | Some("" | "localhost" | "auto") => store.local_node()?,
        Some(node) => node.to_owned(),
    };
    // Promotion scores are transient by default.
    let is_transient =
        lifetime.or(section_lifetime).map_or(args.has("promotion"), |given| given == Lifetime::Reboot);
    // Utilization is always permanent.
    let utilization = args.has("utilization");
    Ok(if is_transient && !utilization {
        Location::Transient { node }
    } else {
        Location::Node { node, utilization }
    })
}

fn parse_lifetime(text: &str) -> Result<Lifetime, Problem> {
    Lifetime::parse(text).ok_or_else(|| {
        Problem::new(Exit::Protocol, format!("'{text}' is not a valid lifetime, use 'reboot' or 'forever'"))
    })
}

fn invalid_section(section: &str) -> Problem {
    let allowed = "crm_config, rsc_defaults, op_defaults, nodes or status";
    Problem::new(Exit::NoSuch, format!("'{section}' is not a valid section, use {allowed}"))
}
