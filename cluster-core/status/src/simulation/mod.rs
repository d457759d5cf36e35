//! The output of `simulate` and `crm_simulate`, as text and as XML.

mod text;
mod xml;

pub use text::Text;
pub use xml::SimulationXml;
