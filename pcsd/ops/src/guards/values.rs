//! The guards of settings that the cluster would misread.

use super::Change;
use rhapsody_cib::misread::{self, Misread};
use rhapsody_reports::{Message, messages};

/// The values that certainly do not have the effect that was written.
pub(super) fn misread(change: &Change<'_>) -> Vec<Message> {
    let definite = added(change).iter().filter(|it| it.is_definite);
    definite.map(|it| messages::value_misread(&it.owner, &it.name, &it.text)).collect()
}

/// The values that are only odd, and the names that resemble known ones.
pub(super) fn doubtful(change: &Change<'_>) -> Vec<Message> {
    let doubtful = added(change).iter().filter(|it| !it.is_definite);
    doubtful.map(|it| messages::setting_misread(&it.owner, &it.name, &it.text)).collect()
}

fn added<'a>(change: &'a Change<'_>) -> &'a [Misread] {
    change.added_misreads.get_or_init(|| misread::since(change.old, change.new))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_cib::Cib;

    fn cib(meta: &[(&str, &str)]) -> Cib {
        let pairs = meta.iter().map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"));
        let xml = format!(
            "<cib><configuration><resources><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'>
               <meta_attributes>{}</meta_attributes></primitive></resources></configuration></cib>",
            String::from_iter(pairs)
        );
        Cib::parse(&xml).unwrap()
    }

    #[test]
    fn only_a_new_and_definite_slip_is_a_harm() {
        let slip = ("maintenance", "ture");
        let harms = |old: &[_], new: &[_]| Change::new(&cib(old), &cib(new), 0).harms().len();
        assert_eq!(harms(&[], &[slip]), 1);
        assert_eq!(harms(&[slip], &[slip, ("target-role", "Stopped")]), 0);
        assert_eq!(harms(&[], &[("resource-stickiness", "100.0"), ("maintenence", "true")]), 0);
    }
}
