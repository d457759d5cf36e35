//! A row of the route table, and the schemas of its request and response.

use super::dispatch::{Call, HandlerResult};
use super::execute::Outcome;
use super::problem::Problem;
use super::query::{ASYNC, DRY_RUN, FORCE, Parameter, WAIT};
use super::schema::{self, SchemaFn};
use super::{reads, view::View};
use crate::commands;
use crate::permissions::{Access, Permission};
use axum::http::Method;
use rhapsody_ops::configuration::Configuration;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::objects::items::ItemKind;
use rhapsody_ops::{Declaration, Effect, Schemas, conf, table};
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Value, json};
use std::pin::Pin;

pub type Handler = fn(Call) -> Pin<Box<dyn Future<Output = HandlerResult> + Send>>;

pub struct Route {
    pub method: Method,
    pub path: String,
    /// OpenAPI's `operationId`.
    pub name: String,
    pub summary: String,
    pub access: Access,
    pub query: Vec<Parameter>,
    pub action: Action,
}

#[derive(Clone, Copy)]
pub enum Action {
    List(Kind),
    Get(Kind),
    ListItems(ItemKind),
    GetItem(ItemKind),
    View(fn(&View) -> Result<Value, Problem>, SchemaFn),
    Run(Run),
    /// A handler with the content type and the schema of its response.
    Serve(Handler, &'static str, SchemaFn),
}

/// How a request becomes a command.
#[derive(Clone, Copy)]
pub struct Run {
    pub command: &'static str,
    pub subject: Subject,
    /// The fields of the command that follow from the path's `{id}`.
    pub bound: fn(&str) -> Value,
    pub body: Body,
}

/// The object that the path's `{id}` must name. Otherwise the response is 404.
#[derive(Clone, Copy)]
pub enum Subject {
    Unchecked,
    Object(Kind),
    Item(ItemKind),
    /// A primitive, group, clone or bundle.
    AnyResource,
}

#[derive(Clone, Copy)]
pub enum Body {
    None,
    /// The command's other fields.
    Fields,
    Spec(Kind),
    ItemSpec(ItemKind),
    /// The command's field `configuration`.
    Configuration,
}

/// Lists the schemas of all commands. pcsd's own come first, because they replace operations of the same name.
pub fn all_commands() -> impl Iterator<Item = &'static Schemas> {
    [rhapsody_rest::SCHEMAS, table::READ_SCHEMAS, table::CHANGE_SCHEMAS, conf::SCHEMAS].into_iter().flatten()
}

fn schemas(command: &str) -> &'static Schemas {
    all_commands().find(|schemas| schemas.name == command).expect("routes name commands by their rows")
}

fn declaration(command: &str) -> &'static Declaration {
    rhapsody_rest::declaration(command).expect("routes name commands by their rows")
}

impl Route {
    pub fn new(method: Method, path: &str, name: &str, summary: &str, action: Action) -> Route {
        let (mut access, mut query) = (Access::Needs(Permission::Read), Vec::new());
        if let Action::Run(Run { command, body, .. }) = action {
            access = commands::access(command).unwrap_or(Access::Needs(Permission::Superuser));
            if declaration(command).preview {
                query.extend([DRY_RUN, WAIT]);
            }
            let takes_flags = || {
                (schemas(command).request)(&mut schema::generator())
                    .pointer("/properties/force_flags")
                    .is_some()
            };
            if !matches!(body, Body::Fields) && takes_flags() {
                query.push(FORCE);
            }
            query.push(ASYNC);
        }
        Route {
            method,
            path: path.to_owned(),
            name: name.to_owned(),
            summary: summary.to_owned(),
            access,
            query,
            action,
        }
    }

    pub fn public(self) -> Route {
        Route { access: Access::Public, ..self }
    }

    pub fn with(mut self, parameter: Parameter) -> Route {
        self.query.push(parameter);
        self
    }

    /// Returns the schema of the request body, or `None` if the route takes none.
    pub fn request_schema(&self, generator: &mut SchemaGenerator) -> Option<Value> {
        let Action::Run(run) = self.action else { return None };
        Some(match run.body {
            Body::None => return None,
            Body::Spec(kind) if self.method == Method::PATCH => schema::merge_patch(
                schema::resolve(&kind.schema(generator).into(), generator.definitions()).clone(),
            ),
            Body::Spec(kind) => kind.schema(generator).into(),
            Body::ItemSpec(kind) if self.method == Method::PATCH => schema::merge_patch(
                schema::resolve(&kind.schema(generator).into(), generator.definitions()).clone(),
            ),
            Body::ItemSpec(kind) => kind.schema(generator).into(),
            Body::Configuration => Configuration::json_schema(generator).into(),
            Body::Fields => {
                let (mut schema, bound) =
                    (Value::from((schemas(run.command).request)(generator)), (run.bound)(""));
                if let Some(Value::Object(fields)) = schema.get_mut("properties") {
                    fields.retain(|name, _| bound.get(name).is_none());
                }
                if let Some(Value::Array(required)) = schema.get_mut("required") {
                    required.retain(|name| name.as_str().and_then(|name| bound.get(name)).is_none());
                }
                // pcsd takes this field out before the operation sees its request.
                if declaration(run.command).effect == Effect::Conf
                    && rhapsody_rest::find(run.command).is_none()
                {
                    schema["properties"]["skip_offline"] = json!({"type": "boolean"});
                }
                // serde's alias is not in the derived schema.
                if run.command == rhapsody_rest::RESOURCE_MOVE_AUTOCLEAN.name {
                    schema["properties"]["promoted"] =
                        json!({"type": "boolean", "description": "Only the promoted role."});
                }
                schema["additionalProperties"] = false.into();
                schema
            }
        })
    }

    pub fn response_schema(&self, generator: &mut SchemaGenerator) -> Value {
        match self.action {
            Action::List(kind) => json!({"type": "array", "items": reads::object_schema(generator, kind)}),
            Action::Get(kind) => reads::object_schema(generator, kind),
            Action::ListItems(kind) => json!({"type": "array", "items": reads::item_schema(generator, kind)}),
            Action::GetItem(kind) => reads::item_schema(generator, kind),
            Action::View(_, schema) | Action::Serve(_, _, schema) => schema(generator),
            Action::Run(run) => {
                let mut result = Value::from((schemas(run.command).result)(generator));
                if result["type"] == "null" || matches!(run.body, Body::Spec(_) | Body::ItemSpec(_)) {
                    return schema::for_type::<Outcome>(generator);
                }
                if declaration(run.command).preview {
                    result = json!({"anyOf": [result, {"type": "null"}]});
                }
                let mut outcome = Value::from(Outcome::json_schema(generator));
                outcome["properties"]["result"] = result;
                outcome
            }
        }
    }

    /// Whether this is a health check, which also accepts OPTIONS, HAProxy's default method.
    pub fn is_health_check(&self) -> bool {
        self.path.ends_with("/health")
    }

    /// Whether a PUT or POST may answer 201.
    pub fn creates(&self) -> bool {
        matches!(self.action, Action::Run(run) if declaration(run.command).creates)
    }
}
