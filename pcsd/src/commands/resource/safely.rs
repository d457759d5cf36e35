//! `resource.disable_safe`, which disables resources only if no others are affected, and `resource.disable_simulate`.

use super::{Consequences, Step, Trial, primitives_of};
use crate::run::Expectation;
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_ops::resource::switch::Request;
use rhapsody_ops::table;
use rhapsody_reports::messages;
use rhapsody_requests::resource::{Disable, Simulated};

/// The predicted effect of disabling the resources.
struct Prediction {
    trial: Trial,
    /// The simulated transition, as `simulate` prints it.
    simulation: String,
    /// The affected resources that the request does not name.
    others: Vec<String>,
}

pub async fn disable(ctx: &Ctx, params: Disable) -> Done {
    for attempt in commit::attempts() {
        let Prediction { trial, simulation, others } = predict(ctx, &params).await?;
        if !others.is_empty() {
            let disabled = &params.resource_or_tag_ids;
            let message = messages::resource_disable_affects_other_resources(disabled, &others, &simulation);
            return Err(ctx.stop(message));
        }
        let expectation = Expectation::of_command(&disable_step(&params), &trial.old, &trial.new);
        if commit::apply(ctx, &trial.old, trial.new, attempt).await? {
            ctx.report_all(trial.reports);
            return expectation.wait(ctx, params.wait).await;
        }
    }
    Err(Stop)
}

pub async fn simulate(ctx: &Ctx, params: Disable) -> Done<Simulated> {
    let Prediction { trial, simulation, others } = predict(ctx, &params).await?;
    ctx.report_all(trial.reports);
    Ok(Simulated { plaintext_simulated_status: simulation, other_affected_resource_list: others })
}

fn disable_step(params: &Disable) -> Step {
    let request = Request { resource_or_tag_ids: params.resource_or_tag_ids.clone(), ..Request::default() };
    Step::new(table::RESOURCE_DISABLE, &request)
}

/// Simulates the change. Without `strict`, another resource counts as affected only if it loses a running or a promoted
/// instance.
async fn predict(ctx: &Ctx, params: &Disable) -> Done<Prediction> {
    let trial = Trial::run(ctx, &disable_step(params)).await?;
    let Consequences { affected, effects } = trial.simulate(ctx).await?;
    let requested = primitives_of(&trial.old, &params.resource_or_tag_ids);
    let others = affected
        .into_iter()
        .filter(|(id, touch)| !requested.contains(id) && (params.strict || touch.loses()))
        .map(|(id, _)| id)
        .collect();
    Ok(Prediction { trial, simulation: effects.text, others })
}
