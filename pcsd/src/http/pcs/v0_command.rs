//! Support for `/remote` routes that are aliases of a command. They call its function, under the route's permission.

use crate::http::{Call, Reply};
use crate::run::{Ctx, Done, Sink, stop_unless};
use rhapsody_ops::guards;
use rhapsody_reports::Report;
use rhapsody_reports::task::{Command, CommandOptions, TaskFinish};
use serde_json::Value;

/// The context in which a route calls a command's function.
pub fn context(call: &Call) -> Ctx {
    Ctx::new(call.app.clone(), call.user.clone(), CommandOptions::default(), Sink::default())
}

/// Runs a whole command, with its guards, its lock and its audit record.
pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done {
    let command = Command { command_name: name.to_owned(), params, options: CommandOptions::default() };
    let (finish, _) = crate::run::run(ctx.app.clone(), ctx.user.clone(), command, ctx.reports.clone()).await;
    stop_unless(finish == TaskFinish::Success)
}

/// Responds with the text, followed by a line for each warning of a guard, or with status 400 and the command's errors.
pub fn reply(ctx: &Ctx, result: Done<impl ToString>) -> Reply {
    match result {
        Ok(text) => {
            let findings =
                ctx.reports.list().into_iter().map(|report| report.message).filter(guards::is_finding);
            let warnings: String =
                findings.map(|finding| format!("\nWarning: {}", finding.message)).collect();
            Reply::text(text.to_string() + &warnings)
        }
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
