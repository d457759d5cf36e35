//! `/api/v2/task/*`, in the same format as in pcs.

use crate::http::{Call, JSON, Reply};
use crate::run::Sink;
use rhapsody_reports::task::{Command, CommandOptions, TaskResult};
use rhapsody_reports::{Report, messages};
use serde_json::{Value, json};

const NOT_A_JSON_OBJECT: &str = "Request body is missing, has wrong format or wrong/missing headers.";

/// Runs a command, and responds when it has ended.
pub async fn run(call: Call) -> Reply {
    let command = match parse_command(&call) {
        Ok(command) => command,
        Err(reply) => return reply,
    };
    let reports = Sink::for_client(call.connected.clone());
    if call.has_idempotency_key {
        let text = "Idempotency-Key has no effect here, so a repeated request runs again; use /v1";
        reports.push(Report::warning(messages::request_refused(text)));
    }
    let ident = uuid::Uuid::new_v4().to_string();
    let redacted = crate::run::without_secrets(&command);
    let is_read = crate::run::is_read(&command.command_name);
    let mut connected = call.connected;
    let running = crate::run::run(call.app, call.user, command, reports.clone());
    let (finish, result) = tokio::select! {
        done = running => done,
        // A read is cancelled when the client disconnects. A change continues.
        _ = connected.changed(), if is_read => {
            return Reply::v2_error(408, Some("The client has disconnected."));
        }
    };
    let serialized = reports.serialized_result();
    let response = crate::run::task_result(ident, redacted, reports, finish, result);
    match serialized {
        Some(json) => with_serialized_result(&response, &json),
        None => Reply::json(&response),
    }
}

/// Builds the response with a result that is already serialized. It relies on `result` being the last field.
fn with_serialized_result(response: &TaskResult, json: &str) -> Reply {
    let text = serde_json::to_string(response).unwrap_or_default();
    match text.strip_suffix("null}") {
        Some(head) => Reply::new(200, JSON, [head, json, "}"].concat()),
        None => Reply::json(response),
    }
}

/// Starts a command as a task, and responds with its id.
pub async fn create(call: Call) -> Reply {
    let command = match parse_command(&call) {
        Ok(command) => command,
        Err(reply) => return reply,
    };
    match call.app.tasks.create(&call.app, &call.user, command) {
        Some(ident) => Reply::json(&json!({"task_ident": ident})),
        None => Reply::v2_error(503, Some("Too many tasks are running; try again later.")),
    }
}

/// Responds with the state of a task, which may still be running.
pub async fn result(call: Call) -> Reply {
    let form = call.form();
    let Some(ident) = form.get("task_ident") else {
        return bad_request("URL argument \"task_ident\" is missing.");
    };
    match call.app.tasks.result(&call.user, ident) {
        Some(result) => Reply::json(&result),
        None => no_such_task(),
    }
}

pub async fn kill(call: Call) -> Reply {
    let body = match parse_object(&call, &["task_ident"]) {
        Ok(body) => body,
        Err(reply) => return reply,
    };
    let Some(ident) = body["task_ident"].as_str() else {
        return bad_request("\"task_ident\" is not a string.");
    };
    if call.app.tasks.kill(&call.user, ident) { Reply::new(200, JSON, "") } else { no_such_task() }
}

/// Parses the body as an object with exactly these keys.
fn parse_object(call: &Call, keys: &[&str]) -> Result<Value, Reply> {
    if call.content_type.as_deref() != Some(JSON) {
        return Err(bad_request(NOT_A_JSON_OBJECT));
    }
    let body: Value = serde_json::from_slice(&call.body).map_err(|_| bad_request("Malformed JSON data."))?;
    let Some(object) = body.as_object() else {
        return Err(bad_request(NOT_A_JSON_OBJECT));
    };
    for key in keys {
        if !object.contains_key(*key) {
            return Err(bad_request(&format!("Required key \"{key}\" is missing in request body.")));
        }
    }
    let unexpected: Vec<&str> = object.keys().map(String::as_str).filter(|key| !keys.contains(key)).collect();
    if !unexpected.is_empty() {
        let names = unexpected.join(", ");
        return Err(bad_request(&format!("Request body contains unexpected keys: {names}.")));
    }
    Ok(body)
}

fn parse_command(call: &Call) -> Result<Command, Reply> {
    let mut body = parse_object(call, &["command_name", "params", "options"])?;
    let name =
        body["command_name"].as_str().ok_or_else(|| bad_request("\"command_name\" is not a string."))?;
    let name = name.to_owned();
    if !body["params"].is_object() {
        return Err(bad_request("\"params\" is not an object."));
    }
    let options: CommandOptions = serde_json::from_value(body["options"].take())
        .map_err(|error| bad_request(&format!("Bad \"options\": {error}.")))?;
    Ok(Command { command_name: name, params: body["params"].take(), options })
}

fn bad_request(text: &str) -> Reply {
    Reply::v2_error(400, Some(text))
}

fn no_such_task() -> Reply {
    Reply::v2_error(404, Some("Task with this identifier does not exist."))
}
