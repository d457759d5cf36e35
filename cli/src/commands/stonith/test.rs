//! `stonith test`: shows which devices would fence each node, and whether they work.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_requests::fencing::{Test, TestedNode};
use rhapsody_requests::{STONITH_TEST, STONITH_TEST_FORCED};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if words.len() > 1 {
        return Err(usage());
    }
    let format = context.format(&["json", "text"])?;
    let really = context.options.has("--really");
    let wait = context.wait_seconds()?;
    if wait.is_some() && !really {
        return Err(Failure::message("--wait can only be used with --really"));
    }
    // `--wait` without a value is 0 seconds, which leaves the timeout to pcsd.
    let wait_seconds = wait.filter(|seconds| *seconds > 0);
    let request = Test { node: words.first().cloned(), really, wait_seconds };
    let call = if context.options.has("--force") { STONITH_TEST_FORCED } else { STONITH_TEST };
    let response = context.run_raw(call, &request)?;
    // A failed test has a result too, which is printed before the errors.
    if !response.result.is_null() {
        let nodes = STONITH_TEST.answer(response.result.clone()).map_err(Failure::Message)?;
        match format {
            "json" => context.line(json::line(&nodes)),
            _ => context.for_display(nodes).iter().for_each(|node| print_node(context, node)),
        }
        context.flush()?;
    }
    context.handle_response(response).map(drop)
}

fn print_node(context: &mut Context, node: &TestedNode) {
    context.line(format!("{}: {}", node.node, if node.can_be_fenced { "can be fenced" } else { "FAILED" }));
    for (number, level) in (1..).zip(&node.levels) {
        for device in &level.devices {
            let result = if device.works { "ok" } else { "failed" };
            context.line(format!("  {number}. {}: {result}: {}", device.device, device.detail));
        }
    }
    for (event, elapsed_ms) in [("fenced", node.fenced_after_ms), ("rejoined", node.rejoined_after_ms)] {
        if let Some(elapsed_ms) = elapsed_ms {
            context.line(format!("  {event} after {:.1} s", elapsed_ms as f64 / 1000.0));
        }
    }
}
