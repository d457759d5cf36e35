//! Older forms of `stonith level` commands.

use super::Change;
use super::line::Line;

/// Adds the keywords to `level delete LEVEL [TARGET] [DEVICE]...` and to `level clear DEVICE,DEVICE`.
pub fn keywords(line: &mut Line) -> Option<Change> {
    let (command, mut words) =
        line.after_any(&["stonith level delete", "stonith level remove", "stonith level clear"])?;
    if words.iter().any(|word| word == "target" || word == "stonith") {
        return None;
    }
    let has_level = command != "stonith level clear";
    let after_level = usize::from(has_level);
    if is_device_list(words.get(after_level)?) {
        words.insert(after_level, "stonith".to_owned());
    } else if has_level {
        let first_device = after_level + 1;
        if first_device < words.len() {
            words.insert(first_device, "stonith".to_owned());
        }
        words.insert(after_level, "target".to_owned());
    } else {
        // A single name after `clear` may be a target or a device, so the command itself resolves it.
        return None;
    }
    line.set(command, words);
    Some(Change { old: "<target> <stonith id>", new: "target <target> stonith <stonith id>" })
}

/// Splits lists of devices at their commas. It relies on the keywords that [`keywords`] adds.
pub fn commas(line: &mut Line) -> Option<Change> {
    /// The number of words in `add LEVEL TARGET`.
    const ADD_WORDS: usize = 3;

    let words = line.after("stonith level")?;
    let first_device = match words.first()?.as_str() {
        "add" => ADD_WORDS,
        _ => words.iter().position(|word| word == "stonith")? + 1,
    };
    let (head, devices) = words.split_at_checked(first_device)?;
    if !devices.iter().any(|word| is_device_list(word)) {
        return None;
    }
    let mut arguments = head.to_vec();
    for word in devices {
        if is_device_list(word) {
            arguments.extend(word.split(',').map(str::to_owned));
        } else {
            arguments.push(word.clone());
        }
    }
    line.set("stonith level", arguments);
    Some(Change { old: "<stonith id>,<stonith id>", new: "<stonith id> <stonith id>" })
}

/// Returns whether the word is `DEVICE,DEVICE...`. A target such as `regexp%n{1,2}` may have a comma too.
fn is_device_list(word: &str) -> bool {
    word.contains(',') && !word.contains(['%', '='])
}
