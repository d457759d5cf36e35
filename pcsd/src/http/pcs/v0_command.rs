//! Support for `/remote` routes that are aliases of a command. They call its function, under the route's permission.

use crate::commands::{Ctx, Done, Sink};
use crate::http::{Call, Reply};
use rhapsody_api::Report;
use rhapsody_api::task::CommandOptions;

/// The context in which a route calls a command's function.
pub fn context(call: &Call) -> Ctx {
    Ctx::new(call.app.clone(), call.user.clone(), CommandOptions::default(), Sink::default())
}

/// Responds with the text, or with status 400 and the command's errors.
pub fn reply(ctx: &Ctx, result: Done<impl ToString>) -> Reply {
    match result {
        Ok(text) => Reply::text(text.to_string()),
        Err(_) => {
            let errors = ctx.reports.list().into_iter().filter(Report::is_error);
            Reply::refused(errors.map(|report| report.message.message).collect::<Vec<_>>().join("\n"))
        }
    }
}

/// Returns a mandatory parameter.
pub fn required(call: &Call, name: &str) -> Result<String, Reply> {
    call.form().required(name).map(str::to_owned)
}

/// Returns a mandatory parameter that is parsed as JSON.
pub fn required_json<T: serde::de::DeserializeOwned>(call: &Call, name: &str) -> Result<T, Reply> {
    let parsed = serde_json::from_value(call.form().json(name)?);
    parsed.map_err(|error| Reply::refused(format!("Invalid input data format: {error}")))
}

/// Lets a handler refuse with `?`.
impl From<Result<Reply, Reply>> for Reply {
    fn from(result: Result<Reply, Reply>) -> Reply {
        result.unwrap_or_else(|refusal| refusal)
    }
}
