//! `resource.disable_safe`, which disables resources only if no others are affected, and `resource.disable_simulate`.

use super::awaited::Expectation;
use super::{Step, Trial, attempt, primitives_of, touched_by};
use crate::commands::live::{ATTEMPTS_MAX, apply};
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::messages;
use rhapsody_ops::resource::switch::Request;
use rhapsody_ops::table;
use rhapsody_rest::resource::{Disable, Simulated};

/// The predicted effect of disabling the resources.
struct Prediction {
    trial: Trial,
    text: String,
    /// The affected resources that the request does not name.
    others: Vec<String>,
}

fn step(params: &Disable) -> Step {
    let request = Request { resource_or_tag_ids: params.resource_or_tag_ids.clone(), ..Request::default() };
    Step::new(table::RESOURCE_DISABLE, &request)
}

async fn predict(ctx: &Ctx, params: &Disable) -> Result<Prediction, Stop> {
    let trial = attempt(ctx, &step(params)).await?;
    let (touched, planned) = touched_by(ctx, &trial.old, &trial.new).await?;
    let requested = primitives_of(&trial.old, &params.resource_or_tag_ids);
    let others = touched
        .into_iter()
        .filter(|(id, touch)| !requested.contains(id) && (params.strict || touch.loses()))
        .map(|(id, _)| id)
        .collect();
    Ok(Prediction { trial, text: planned.text, others })
}

pub async fn disable(ctx: &Ctx, params: Disable) -> Done {
    for try_number in 1..=ATTEMPTS_MAX {
        let Prediction { trial, text, others } = predict(ctx, &params).await?;
        if !others.is_empty() {
            let disabled = &params.resource_or_tag_ids;
            return Err(
                ctx.stop(messages::resource_disable_affects_other_resources(disabled, &others, &text))
            );
        }
        let expectation = Expectation::of_command(&step(&params), &trial.old, &trial.new);
        if apply(ctx, &trial.old, trial.new, false, try_number < ATTEMPTS_MAX).await? {
            trial.reports.into_iter().for_each(|report| ctx.report(report));
            return expectation.wait(ctx, params.wait).await;
        }
    }
    Ok(())
}

pub async fn simulate(ctx: &Ctx, params: Disable) -> Done<Simulated> {
    let Prediction { trial, text, others } = predict(ctx, &params).await?;
    trial.reports.into_iter().for_each(|report| ctx.report(report));
    Ok(Simulated { plaintext_simulated_status: text, other_affected_resource_list: others })
}
