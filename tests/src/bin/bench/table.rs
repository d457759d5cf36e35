//! The table of results: our figure, the peer's, their ratio, and the target.

use std::fmt;

/// The samples of one measurement.
struct Row {
    label: String,
    unit: &'static str,
    ours: Vec<f64>,
    peer: Vec<f64>,
    /// Whether the peer was killed at a limit, so that `peer` is only a lower bound.
    stopped: bool,
    target: &'static str,
}

#[derive(Default)]
pub struct Table {
    rows: Vec<Row>,
}

impl Table {
    /// Adds a row. `target` is the goal as text, and `peer` is empty if there is nothing to compare with.
    pub fn add(
        &mut self,
        label: &str,
        unit: &'static str,
        target: &'static str,
        ours: Vec<f64>,
        peer: Vec<f64>,
    ) {
        self.rows.push(Row { label: label.to_owned(), unit, ours, peer, stopped: false, target });
    }

    /// Marks the peer's figure in the last row as a lower bound.
    pub fn peer_was_stopped(&mut self) {
        if let Some(row) = self.rows.last_mut() {
            row.stopped = true;
        }
    }
}

/// Median, lowest and highest; `-` where nothing was measured.
fn figures(values: &[f64], unit: &str) -> String {
    let Some(middle) = median(values) else { return "-".to_owned() };
    let digits = if middle < 10.0 { 2 } else { 1 };
    if let [only] = values {
        return format!("{only:.digits$} {unit}");
    }
    let low = values.iter().copied().fold(f64::INFINITY, f64::min);
    let high = values.iter().copied().fold(f64::NEG_INFINITY, f64::max);
    format!("{middle:.digits$} {unit} ({low:.digits$}-{high:.digits$}, n={})", values.len())
}

pub fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied()
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| what | ours | the peer | ours / peer | wanted |")?;
        writeln!(f, "|---|---|---|---|---|")?;
        for row in &self.rows {
            let ratio = match (median(&row.ours), median(&row.peer)) {
                (Some(ours), Some(peer)) if peer > 0.0 => {
                    format!("{}{:.4}", if row.stopped { "< " } else { "" }, ours / peer)
                }
                _ => "-".to_owned(),
            };
            let (ours, peer) = (figures(&row.ours, row.unit), figures(&row.peer, row.unit));
            let bound_sign = if row.stopped { "> " } else { "" };
            writeln!(f, "| {} | {ours} | {bound_sign}{peer} | {ratio} | {} |", row.label, row.target)?;
        }
        Ok(())
    }
}
