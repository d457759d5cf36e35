//! `crm_diff`: prints the difference between two CIBs as a patch, or applies a patch to a CIB.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::read_input;
use super::xml::{add, print_xml_result, print_xml_result_with};
use rhapsody_cib::{Cib, Document, Element, digest, patch, xpath};

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('o', "original", Arg::Yes),
    ('O', "original-string", Arg::Yes),
    ('n', "new", Arg::Yes),
    ('N', "new-string", Arg::Yes),
    ('p', "patch", Arg::Yes),
    ('c', "cib", Arg::No),
    ('u', "no-version", Arg::No),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: crm_diff -o FILE | -O XML   -n FILE | -N XML   [-c | -u]
       crm_diff -o FILE | -O XML   -p PATCH
The exit code is 1 where there is a difference. -c: for a CIB (with its digest), -u: without versions.";

const VERSION_FIELDS: [&str; 3] = ["admin_epoch", "epoch", "num_updates"];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let (as_cib, no_version) = (args.has("cib"), args.has("no-version"));
    if as_cib && no_version {
        return Err(Problem::usage("-u/--no-version incompatible with -c/--cib"));
    }
    let Some(original) = xml_argument(&args, "original", "original-string")? else {
        return Err(Problem::usage("Either --original or --original-string must be specified"));
    };
    if let Some(path) = args.value("patch") {
        return apply(&original, &read_input(path)?, words);
    }
    let Some(new) = xml_argument(&args, "new", "new-string")? else {
        return Err(Problem::usage("Either --new, --new-string, or --patch must be specified"));
    };
    let document = |text: &str, which: &str| {
        let failed = |error| Problem::new(Exit::DataError, format!("Failed to parse {which} XML: {error}"));
        Document::parse(text).map_err(failed)
    };
    let (mut old, mut new) = (document(&original, "original")?, document(&new, "target")?);
    if no_version {
        for document in [&mut old, &mut new] {
            let root = document.root();
            for counter in VERSION_FIELDS {
                document.remove_attr(root, counter);
            }
        }
    }
    let Some(mut patchset) = difference(&old, &new, !as_cib) else { return Ok(Exit::Ok) };
    let root = patchset.root();
    if as_cib {
        patchset.set_attr(root, "digest", &digest::cib_digest(&new));
    }
    if let Some(version) = patchset.child(root, "version").filter(|_| no_version) {
        patchset.remove(version);
    }
    let text = patchset.to_xml();
    if args.value("output-as") == Some("xml") {
        return print_xml_result_with(Exit::Error, "crm_diff", words, |doc, root| {
            let at = add(doc, root, "patchset", &[]);
            doc.set_text(at, &text);
        });
    }
    say!("{}", text.trim_end());
    Ok(Exit::Error)
}

/// Returns the XML of the option `string`, or else the content of the file that the option `file` names.
fn xml_argument(args: &Args, file: &str, string: &str) -> Result<Option<String>, Problem> {
    match (args.value(string), args.value(file)) {
        (Some(text), _) => Ok(Some(text.to_owned())),
        // An unreadable file becomes empty text, which is then reported as invalid XML.
        (None, Some(path)) => Ok(Some(read_input(path).unwrap_or_default())),
        (None, None) => Ok(None),
    }
}

fn apply(original: &str, changes: &str, words: &[String]) -> Outcome {
    let invalid =
        |error: String| Problem::new(Exit::DataError, format!("Failed to parse original XML: {error}"));
    let mut cib = Cib::parse(original).map_err(|error| invalid(error.to_string()))?;
    apply_to(&mut cib, changes).map_err(|error| {
        Problem::new(
            Exit::Error,
            format!("Could not apply patch: Application of update diff failed: {error}"),
        )
    })?;
    let text = cib.to_xml();
    if super::xml::is_wanted(words) {
        return print_xml_result("crm_diff", words, |doc, root| {
            let at = add(doc, root, "updated", &[]);
            doc.set_text(at, &text);
        });
    }
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

/// Applies a patch. If the patch has a digest, the result must match it.
pub fn apply_to(cib: &mut Cib, changes: &str) -> Result<(), String> {
    let patchset = Document::parse(changes).map_err(|error| error.to_string())?;
    let version = cib.version();
    patch::apply(cib, changes).map_err(|error| error.to_string())?;
    // The version changes only if one of the patch's changes sets it.
    let sets_version = |change: Element| {
        patchset.attr(change, "path") == Some("/cib")
            && patchset
                .descendants(change)
                .any(|result| VERSION_FIELDS.iter().any(|name| patchset.attr(result, name).is_some()))
    };
    if !patchset.children_named(patchset.root(), "change").any(sets_version) {
        cib.set_version(version);
    }
    match patchset.attr(patchset.root(), "digest") {
        Some(digest) if digest != digest::cib_digest(cib) => Err("the result has another digest".to_owned()),
        _ => Ok(()),
    }
}

/// Returns the patch as a document, or `None` if nothing differs. With `order_matters`, a moved attribute
/// counts as a difference.
pub fn difference(old: &Document, new: &Document, order_matters: bool) -> Option<Document> {
    let mut patchset = Document::parse(&patch::diff(old, new)?).ok()?;
    let changes: Vec<Element> = patchset.children_named(patchset.root(), "change").collect();
    let mut remaining = changes.len();
    for change in changes {
        if patchset.attr(change, "operation") == Some("modify")
            && !rebuild_change_list(&mut patchset, change, old, order_matters)
        {
            patchset.remove(change);
            remaining -= 1;
        }
    }
    (remaining > 0).then_some(patchset)
}

/// Rebuilds the list of changed attributes of one element. Returns false if the list is empty.
fn rebuild_change_list(
    patchset: &mut Document,
    change: Element,
    old: &Document,
    order_matters: bool,
) -> bool {
    let path = patchset.attr(change, "path").unwrap_or_default().to_owned();
    let before = xpath::select(old, &path).ok().and_then(|selected| selected.first().copied());
    let after = patchset.child(change, "change-result").and_then(|result| patchset.children(result).next());
    let (Some(before), Some(after)) = (before, after) else { return true };
    let attributes_of = |doc: &Document, e| -> Vec<(String, String)> {
        doc.attrs(e).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    };
    let (before, after) = (attributes_of(old, before), attributes_of(patchset, after));
    let (set, unset) = changed_attributes(&before, &after, order_matters);
    let Some(list) = patchset.child(change, "change-list") else { return true };
    patchset.clear(list);
    for (name, value) in &set {
        add(patchset, list, "change-attr", &[("name", name), ("operation", "set"), ("value", value)]);
    }
    for name in &unset {
        add(patchset, list, "change-attr", &[("name", name), ("operation", "unset")]);
    }
    !set.is_empty() || !unset.is_empty()
}

type Attribute = (String, String);

/// Returns the attributes to set and those to remove. An attribute counts as moved if the number of unmoved attributes
/// before it has changed.
fn changed_attributes<'a>(
    before: &'a [Attribute],
    after: &'a [Attribute],
    order_matters: bool,
) -> (Vec<&'a Attribute>, Vec<&'a str>) {
    let mut moved = (vec![false; before.len()], vec![false; after.len()]);
    let mut set: Vec<bool> =
        after.iter().map(|(name, _)| !before.iter().any(|(old, _)| old == name)).collect();
    let mut unset = Vec::new();
    let position = |moved: &[bool], at: usize| moved[..at].iter().filter(|moved| !**moved).count();
    for (i, (name, value)) in before.iter().enumerate() {
        let Some(j) = after.iter().position(|(new, _)| new == name) else {
            unset.push(name.as_str());
            continue;
        };
        let (old_at, new_at) = (position(&moved.0, i), position(&moved.1, j));
        if after[j].1 != *value {
            set[j] = true;
        } else if order_matters && old_at != new_at {
            set[j] = true;
            match old_at > new_at {
                true => moved.0[i] = true,
                false => moved.1[j] = true,
            }
        }
    }
    (after.iter().zip(set).filter(|(_, set)| *set).map(|(attribute, _)| attribute).collect(), unset)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attributes(text: &str) -> Vec<Attribute> {
        let pair = |word: &str| word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
        text.split_whitespace().filter_map(pair).collect()
    }

    fn summary(before: &str, after: &str, order_matters: bool) -> String {
        let (before, after) = (attributes(before), attributes(after));
        let (set, unset) = changed_attributes(&before, &after, order_matters);
        let set = set.iter().map(|(name, _)| format!("+{name}"));
        set.chain(unset.iter().map(|name| format!("-{name}"))).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn moved_attributes_are_reported_as_by_crm_diff() {
        assert_eq!(summary("id=a name=n value=v", "id=a value=v name=n", true), "+value +name");
        assert_eq!(summary("id=a name=n value=v", "id=a value=v name=n", false), "");
        let (old, new) = ("class=c id=a provider=p type=t", "class=c id=a description=y provider=p type=t");
        assert_eq!(summary(old, new, true), "+description +provider");
        assert_eq!(summary(old, new, false), "+description");
        assert_eq!(
            summary("id=a interval=5 timeout=1 name=n", "id=a interval=5 name=n", true),
            "+name -timeout"
        );
    }
}
