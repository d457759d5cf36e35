//! The output of `simulate` and `crm_simulate`, as text and as XML.

mod text;
mod transition_summary;
mod xml;

pub(crate) use text::TRANSITION_SUMMARY_HEADING;
pub use text::Text;
pub use xml::SimulationXml;
