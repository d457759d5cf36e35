//! The guard of values that the cluster would misread.

use super::Change;
use rhapsody_api::{Message, messages};
use rhapsody_cib::misread;

pub(super) fn misread(change: &Change<'_>) -> Vec<Message> {
    let settings = misread::since(change.old, change.new).into_iter();
    settings.map(|setting| messages::setting_misread(&setting.owner, &setting.name, &setting.text)).collect()
}
