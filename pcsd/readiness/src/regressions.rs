//! Finds the losses that a change of the configuration would add.

use crate::baseline::Baseline;
use crate::{Scope, Site, check_baseline, text};
use rhapsody_cib::Cib;

/// One sentence for each service that a change would send to a node where it cannot start, and for each failure that
/// loses a service only after the change.
pub fn regressions(before: &Cib, after: &Cib, site: &Site) -> Vec<String> {
    let changed = Baseline::new(after, site);
    let mut sentences = changed.describe_failed_starts();
    let changed_readiness = check_baseline(&changed, Scope::Infrastructure);
    // Without a loss after the change there is nothing to compare, which saves the second check.
    if sentences.is_empty() && text::fatal(&changed_readiness).next().is_none() {
        return sentences;
    }
    let unchanged = Baseline::new(before, site);
    let already_failing = unchanged.describe_failed_starts();
    sentences.retain(|sentence| !already_failing.contains(sentence));
    let unchanged_readiness = check_baseline(&unchanged, Scope::Infrastructure);
    sentences.extend(text::new_losses(&unchanged_readiness, &changed_readiness));
    sentences
}
