//! Reads a cluster file, and finds the line of any of its fields.

use super::model::ClusterFile;
use super::syntax;
use rhapsody_api::Report;
use rhapsody_text::printable;
use serde_json::Value;
use serde_path_to_error::Segment;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The keys that lead to a field. An index of an array is written in digits.
pub type Path = Vec<String>;

pub fn path(keys: &[&str]) -> Path {
    keys.iter().map(|key| (*key).to_owned()).collect()
}

/// A parsed cluster file, with its text for locating errors.
pub struct Source {
    text: String,
    pub(super) file: ClusterFile,
}

impl Source {
    pub fn parse(text: &str) -> Result<Source, String> {
        syntax::check_size(text)?;
        let root = DeTable::parse(text).map_err(|error| syntax::describe(text, &error))?;
        if root.get_ref().is_empty() {
            return Err("it is empty".to_owned());
        }
        let value = table_to_json(text, root.into_inner(), false);
        let with_place = |path: &[String], problem: &str| {
            describe_place(text, path, &[]).map_or(problem.to_owned(), |place| format!("{place}: {problem}"))
        };
        if let Some((path, problem)) = syntax::wrong_brackets(&value) {
            return Err(with_place(&path, &problem));
        }
        let file = serde_path_to_error::deserialize(value).map_err(|error| {
            let key = |segment: &Segment| match segment {
                Segment::Seq { index } => Some(index.to_string()),
                Segment::Map { key } => Some(key.clone()),
                _ => None,
            };
            let path: Path = error.path().iter().map_while(key).collect();
            with_place(&path, &printable::line(&syntax::in_toml_terms(&error.inner().to_string())))
        })?;
        Ok(Source { text: text.to_owned(), file })
    }

    /// The place of the object at `path`, or of its field that the first error among `reports` is about.
    pub fn place_of(&self, path: &[String], reports: &[Report]) -> Option<String> {
        let mut fields = Vec::new();
        if let Some(error) = reports.iter().find(|report| report.is_error()) {
            let payload = &error.message.payload;
            let names = ["option_names", "option_name"].into_iter().filter_map(|key| payload.get(key));
            let names =
                names.flat_map(|names| names.as_array().map_or(std::slice::from_ref(names), Vec::as_slice));
            fields.extend(names.filter_map(Value::as_str));
            fields.extend(payload.contains_key("agent").then_some("agent"));
        }
        describe_place(&self.text, path, &fields)
    }

    /// The place of a field that is at any depth below `path`.
    pub fn place_of_field(&self, path: &[String], field: &str) -> Option<String> {
        describe_place(&self.text, path, &[field])
    }
}

/// Converts a TOML table to JSON, in the order of the file. `for_agent` marks values that the cluster passes on
/// without interpreting them.
fn table_to_json(text: &str, table: DeTable<'_>, for_agent: bool) -> Value {
    let mut fields: Vec<_> = table.into_iter().collect();
    fields.sort_by_key(|(key, _)| key.span().start);
    let fields = fields.into_iter().map(|(key, field)| {
        let key = key.into_inner().into_owned();
        let field = value_to_json(text, field, for_agent || key == "parameters" || key == "attributes");
        (key, field)
    });
    Value::Object(fields.collect())
}

/// Converts a TOML value to JSON. Unless it is `for_agent`, `inf` becomes the score `INFINITY`.
fn value_to_json(text: &str, given: Spanned<DeValue<'_>>, for_agent: bool) -> Value {
    // An agent gets `1.10` and `0x1f` as they are written.
    let written = text.get(given.span()).unwrap_or_default();
    match given.into_inner() {
        DeValue::String(string) => string.into_owned().into(),
        DeValue::Boolean(truth) => truth.into(),
        DeValue::Integer(number) if number.radix() == 10 => {
            number.as_str().parse::<i64>().map_or_else(|_| number.as_str().into(), Value::from)
        }
        DeValue::Float(_) if !for_agent && written.ends_with("inf") => {
            written.replace("inf", "INFINITY").into()
        }
        DeValue::Integer(_) | DeValue::Float(_) | DeValue::Datetime(_) => written.into(),
        DeValue::Array(items) => items.into_iter().map(|item| value_to_json(text, item, for_agent)).collect(),
        DeValue::Table(fields) => table_to_json(text, fields, for_agent),
    }
}

/// Each child with its key and its offset in the text.
fn children<'a, 'i>(parent: &'a DeValue<'i>) -> Vec<(String, usize, &'a DeValue<'i>)> {
    match parent {
        DeValue::Table(fields) => fields
            .iter()
            .map(|(key, field)| (key.get_ref().to_string(), key.span().start, field.get_ref()))
            .collect(),
        DeValue::Array(items) => items
            .iter()
            .enumerate()
            .map(|(at, item)| (at.to_string(), item.span().start, item.get_ref()))
            .collect(),
        _ => Vec::new(),
    }
}

/// The path from `parent` to a field of this name, if there is exactly one.
fn find_unique_field(parent: &DeValue<'_>, name: &str) -> Option<Path> {
    let mut found = children(parent).into_iter().filter_map(|(key, _, child)| {
        if key == name {
            Some(vec![key])
        } else {
            Some([vec![key], find_unique_field(child, name)?].concat())
        }
    });
    found.next().filter(|_| found.next().is_none())
}

/// Formats a place such as `line 7, resources.vip.agent`. It follows `path` as far as the text has it, and then looks
/// for the first of `fields` below that.
fn describe_place(text: &str, path: &[String], fields: &[&str]) -> Option<String> {
    let root = DeValue::Table(DeTable::parse(text).ok()?.into_inner());
    let (mut current, mut offset, mut shown) = (&root, None, String::new());
    for key in path {
        let Some((_, start, child)) = children(current).into_iter().find(|(other, ..)| other == key) else {
            break;
        };
        shown += &match current {
            DeValue::Array(_) => format!("[{key}]"),
            _ if shown.is_empty() => key.clone(),
            _ => format!(".{key}"),
        };
        (current, offset) = (child, Some(start));
    }
    if let Some(further) = fields.iter().find_map(|name| find_unique_field(current, name)) {
        return describe_place(text, &[path, &further].concat(), &[]);
    }
    Some(format!("line {}, {}", rhapsody_text::position(text.get(..offset?)?).0, printable::line(&shown)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_line_and_the_field() {
        for (text, expected) in [
            (
                "[resources.a]\nagent = 'x'\nparameter = {}",
                "line 3, resources.a.parameter: unknown field `parameter`",
            ),
            ("\n[resources.a]\nmeta = {}", "line 2, resources.a: missing field `agent`"),
            (
                "[resources.a]\nagent = 'x'\nparameters = 'pw=hunter2'",
                "line 3, resources.a.parameters: invalid type",
            ),
            ("[properties]\na = 1\nb = [1]", "line 3, properties.b: expected a string"),
            (
                "[[constraints]]\ntype = 'order'\n[[constraints]]\ntype = 'x'",
                "line 4, constraints[1].type: unknown variant",
            ),
            ("[[resource_defaults]]\n\nrules = 1", "line 3, resource_defaults[0].rules: unknown field"),
            ("[nodes.n1]\nstandby = 'flase'", "line 2, nodes.n1.standby: expected true or false"),
            ("[properties]\npw = hunter2", "line 2, column 6: "),
            ("[properties]\na = 1\na = 2", "line 3, column 1: duplicate key"),
            ("[properties]\na = INFINITY", "line 2, column 5: write it in quotes: \"INFINITY\""),
            ("[properties]\na = no", "line 2, column 5: write true or false"),
            ("[properties]\npw = \"hunter2\\q\"", "line 2, column 15: a backslash"),
            ("[[resources.a]]\nagent = 'x'", "line 1, resources.a: double brackets make an array"),
            ("[constraints]\ntype = 'order'", "line 1, constraints: this is an array"),
            ("[groups.g]\nmembers = 7", "line 2, groups.g.members: invalid type: integer, expected an array"),
            ("# nothing\n", "it is empty"),
        ] {
            let problem = Source::parse(text).err().unwrap();
            assert!(problem.starts_with(expected) && !problem.contains("hunter2"), "{text}: {problem}");
        }
    }

    #[test]
    fn an_address_needs_quotes_and_inf_is_infinity() {
        assert!(Source::parse("[properties]\na = 192.0.2.10").err().unwrap().ends_with("must be quoted"));
        let read = Source::parse("[properties]\na = inf\nb = -inf").unwrap().file.properties;
        assert_eq!(serde_json::to_string(&read).unwrap(), r#"{"a":"INFINITY","b":"-INFINITY"}"#);
    }

    #[test]
    fn values_without_quotes_keep_their_text() {
        let text =
            "[properties]\ne = 1.10\nd = 0x1f\nc = 1_000\nb = true\na = 2030-01-01\nf = 99999999999999999999";
        let read = serde_json::to_string(&Source::parse(text).unwrap().file.properties).unwrap();
        assert_eq!(
            read,
            r#"{"e":"1.10","d":"0x1f","c":1000,"b":true,"a":"2030-01-01","f":"99999999999999999999"}"#
        );
    }
}
