//! The metadata of a fence agent as Pacemaker's tools print it.

/// The cluster starts and stops a fence device without its agent, so few agents list these. pcs expects them.
const IMPLICIT_ACTIONS: [&str; 2] = ["stop", "start"];

/// Adds the actions `start` and `stop`, unless the agent lists them. The rest of the text stays as the agent wrote it.
pub fn with_start_and_stop(mut metadata: String) -> String {
    let Some((start, end)) = metadata.rfind("<actions").zip(metadata.rfind("</actions>")) else {
        return metadata;
    };
    let listed = metadata.get(start..end).unwrap_or_default().replace('\'', "\"");
    let missing = IMPLICIT_ACTIONS.into_iter().filter(|name| !listed.contains(&format!("name=\"{name}\"")));
    let added: String =
        missing.map(|name| format!("\t<action name=\"{name}\" timeout=\"20s\"/>\n")).collect();
    metadata.insert_str(end, &added);
    metadata
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_actions_are_added() {
        let completed = with_start_and_stop("<a><actions><action name='stop'/></actions></a>".to_owned());
        assert_eq!((completed.matches("stop").count(), completed.matches("name=\"start\"").count()), (1, 1));
        assert_eq!(with_start_and_stop(completed.clone()), completed);
        assert_eq!(with_start_and_stop("no XML".to_owned()), "no XML");
    }
}
