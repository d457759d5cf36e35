//! Checks that a version identifies one configuration (S3), and that the CIB's cache key identifies its content.
//!
//! The first check remembers the digest that quorate nodes had for each version, and fails if it sees another. But a
//! power cut may lose a change that was never acknowledged, and the next change then rightly gets the same version.
//! Such versions are marked as reusable, and their digests are compared only within one view.

use super::quorum::times_to_notice;
use super::{Checks, Exemption};
use crate::disk::Version;
use crate::world::World;
use rhapsody_node::membership::view::ViewId;

impl Checks {
    /// S3: if node `m` is quorate, its digest is the one that quorate nodes have had for the same version.
    pub(crate) fn same_configuration(world: &mut World, m: usize) {
        let Some(node) = world.machines[m].node().filter(|node| node.is_quorate()) else { return };
        let belief = node.belief();
        let version = belief.config;
        // Digests are compared within a scope. The default view id stands for the whole run.
        let is_unaware = times_to_notice(world, m, node).iter().any(|(_, applies)| *applies);
        // A view also puts in force what an earlier one has only prepared.
        let is_new = !world.checks.last_digests.contains_key(&version);
        let adopted_in = node.view_id().filter(|_| is_new);
        let makers = adopted_in.into_iter().chain([node.configuration_made_in()]);
        let is_made_apart = world.checks.splits.note_version(version, makers);
        let exemptions = reasons_for_reuse(world, version, is_unaware, is_made_apart);
        let scope = match &belief.view {
            Some(view) if exemptions.iter().any(|(_, applies)| *applies) => view.id,
            _ => ViewId::default(),
        };
        Self::count(world, "S3");
        if world
            .checks
            .last_digests
            .insert(version, belief.digest.clone())
            .is_some_and(|last| last != belief.digest)
        {
            Self::is_waived(world, exemptions);
        }
        let digest = world.checks.digests.entry((scope, version)).or_insert_with(|| belief.digest.clone());
        if *digest != belief.digest {
            // Report the difference only once.
            *digest = belief.digest;
            Self::fail(
                world,
                format!(
                    "S3: n{} has a different digest for version {version:?} than a quorate node had",
                    m + 1
                ),
            );
        }
    }

    /// Checks that the CIB's key changes whenever its content does, because callers cache results by that key.
    pub(super) fn key_reflects_changes(world: &mut World, m: usize) {
        let Some(process) = &mut world.machines[m].process else { return };
        let previous = process.checked_cib.take();
        let node = process.node();
        let (key, snapshot) = (node.cib_key(), node.picture());
        let is_stale = previous.is_some_and(|(old_key, old_snapshot)| {
            old_key == key
                && !old_snapshot.is_like(&snapshot)
                && old_snapshot.write().to_xml() != node.cib().to_xml()
        });
        process.checked_cib = Some((key, snapshot));
        if is_stale {
            Self::fail(world, format!("the CIB of n{} has changed and its key has not", m + 1));
        }
    }

    /// Records that machine `m` has lost power before its disk had synced all writes.
    pub(crate) fn record_lost_writes(world: &mut World, m: usize) {
        // First record the versions that views have put in force since the last periodic check.
        for other in 0..world.plan.nodes {
            Self::same_configuration(world, other);
        }
        world.checks.forget_versions_above(world.machines[m].disk.version().unwrap_or_default());
    }

    /// Records that all machines are off.
    pub(crate) fn record_total_power_loss(world: &mut World) {
        let versions = world.machines.iter().filter_map(|machine| machine.disk.version());
        // A version that only some disks have may be reused too, because the other machines may boot first.
        world.checks.forget_versions_above(versions.clone().min().unwrap_or_default());
        world.checks.forget_unstored_versions(versions.max().unwrap_or_default());
    }

    /// Marks the versions seen so far as reusable, if they are above both `stored` and the highest acknowledged one.
    pub(crate) fn forget_versions_above(&mut self, stored: Version) {
        let durable = stored.max(self.highest_acknowledged);
        let versions = self.digests.keys().map(|(_, version)| *version);
        self.reusable_versions.extend(versions.filter(|version| *version > durable));
    }

    /// Drops the digests of the versions above both `newest`, the highest on any disk, and the highest acknowledged
    /// one. Called when all machines are off. Marking them as reusable would not be enough: the last view numbers may
    /// be lost too, so a version may recur under the same view id.
    pub(crate) fn forget_unstored_versions(&mut self, newest: Version) {
        let durable = newest.max(self.highest_acknowledged);
        self.digests.retain(|(_, version), _| *version <= durable);
    }
}

/// Why different views may legitimately give this version to different configurations. A node that `is_unaware`
/// may have lost its quorum without having noticed that yet. With `is_made_apart`, a view that lacked a node has made the
/// version.
fn reasons_for_reuse(
    world: &World,
    version: Version,
    is_unaware: bool,
    is_made_apart: bool,
) -> [(Exemption, bool); 4] {
    let checks = &world.checks;
    // A witness knows only acknowledged versions, so a partition with other members may reuse a later version.
    // That partition may have acknowledged the version by now, while this node was paused.
    let is_unknown_to_witness =
        world.plan.quorum.device.is_some() && (version > checks.highest_acknowledged || is_unaware);
    [
        (
            Exemption::VersionOfAnotherQuorum,
            is_made_apart
                && (checks.two_node || checks.ignores_quorum || !checks.votes_lowered_on.is_empty()),
        ),
        (Exemption::VersionIsUnknownToWitness, is_unknown_to_witness),
        (Exemption::VersionWentWithPower, checks.reusable_versions.contains(&version)),
        (Exemption::VersionBesideStatelessWitness, is_made_apart && !checks.unrecorded.is_empty()),
    ]
}
