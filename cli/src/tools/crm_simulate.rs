//! `crm_simulate`: runs `rhapsody simulate` under the name that scripts use.

use super::exit::Outcome;
use crate::commands::simulate;

pub fn run(words: &[String]) -> Outcome {
    simulate::as_tool(words)
}
