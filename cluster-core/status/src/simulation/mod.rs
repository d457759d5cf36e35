//! A simulation in words: what `simulate` and `crm_simulate` print.

mod text;
mod xml;

pub use text::Text;
pub use xml::SimulationXml;
