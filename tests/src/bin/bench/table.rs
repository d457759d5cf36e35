//! The table of results: our figure, the peer's, their ratio, and the target.

use std::fmt;

/// The samples of one measurement.
struct Row {
    label: String,
    unit: &'static str,
    ours: Vec<f64>,
    peer: Vec<f64>,
    /// Whether the peer was killed at a limit, so that `peer` is only a lower bound.
    peer_was_killed: bool,
    target: &'static str,
}

#[derive(Default)]
pub struct Table {
    rows: Vec<Row>,
}

impl Table {
    /// Adds a row. `target` is the goal for our figure or for the ratio, as text. `peer` is empty if the peer was not
    /// measured.
    pub fn add(
        &mut self,
        label: &str,
        unit: &'static str,
        target: &'static str,
        ours: Vec<f64>,
        peer: Vec<f64>,
    ) {
        self.rows.push(Row { label: label.to_owned(), unit, ours, peer, peer_was_killed: false, target });
    }

    /// Adds a row that has nothing to compare with.
    pub fn add_without_peer(
        &mut self,
        label: &str,
        unit: &'static str,
        target: &'static str,
        ours: Vec<f64>,
    ) {
        self.add(label, unit, target, ours, Vec::new());
    }

    /// Marks the peer's figure in the last row as a lower bound.
    pub fn mark_peer_killed(&mut self) {
        if let Some(row) = self.rows.last_mut() {
            row.peer_was_killed = true;
        }
    }
}

/// Writes the table as Markdown.
impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| what | ours | the peer | ours / peer | target |")?;
        writeln!(f, "|---|---|---|---|---|")?;
        self.rows.iter().try_for_each(|row| writeln!(f, "{row}"))
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (peer_bound, ratio_bound) = if self.peer_was_killed { ("> ", "< ") } else { ("", "") };
        let ratio = match (median(&self.ours), median(&self.peer)) {
            (Some(ours), Some(peer)) if peer > 0.0 => format!("{ratio_bound}{:.4}", ours / peer),
            _ => "-".to_owned(),
        };
        let (ours, peer) = (summarize(&self.ours, self.unit), summarize(&self.peer, self.unit));
        write!(f, "| {} | {ours} | {peer_bound}{peer} | {ratio} | {} |", self.label, self.target)
    }
}

/// Formats the median, the range and the number of samples, or `-` if there are none.
fn summarize(samples: &[f64], unit: &str) -> String {
    let Some(middle) = median(samples) else { return "-".to_owned() };
    let digits = if middle < 10.0 { 2 } else { 1 };
    if let [only] = samples {
        return format!("{only:.digits$} {unit}");
    }
    let low = samples.iter().copied().fold(f64::INFINITY, f64::min);
    let high = samples.iter().copied().fold(f64::NEG_INFINITY, f64::max);
    format!("{middle:.digits$} {unit} ({low:.digits$}-{high:.digits$}, n={})", samples.len())
}

/// For an even number of samples, returns the higher of the two in the middle.
pub fn median(samples: &[f64]) -> Option<f64> {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 2).copied()
}
