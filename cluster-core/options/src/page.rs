//! Generates `docs/reference/options.md`. `make reference` rewrites the page.

use crate::meta::SECRET_REFERENCE;
use crate::{
    CLONE_META, COROSYNC, FENCING, OPERATION, OTHER_META, PRIMITIVE_META, PROPERTIES, SBD, Setting, Support,
};
use std::path::Path;

const INTRODUCTION: &str = "\
# Options

<!-- Generated from cluster-core/options by `make reference`. -->

Every option of corosync.conf, every cluster property and every `pcmk_*` parameter has one of these states.

| State | What happens |
|---|---|
| honoured | It has its documented effect. A note names any difference. |
| harmless here | It tunes a mechanism that Rhapsody does not have. It is accepted and nothing is lost. |
| not supported: warning | It is accepted and has no effect. `rhapsody status` warns of it. |
| not supported: refused | It affects safety. A node does not start with it in corosync.conf, and a change that adds it to a cluster is refused. |

An unknown option of corosync.conf or an unknown `pcmk_*` parameter is a warning in `status`.

A stored CIB that already has a refused setting still opens: `status` warns of it, and other changes are accepted.
A node that is upgraded while it runs also keeps running with its corosync.conf. Commands on a file (`-f`,
`--corosync_conf`) accept all of these settings, because the file may be meant for Pacemaker.

## Values

| type | write | the cluster also reads |
|---|---|---|
| time | a whole number with `ms`, `s`, `min` or `h`, or with the whole word, as in `30seconds`. A plain number is seconds. | Only the beginning of a unit counts, and a fraction is dropped: `1.5min`, `1m30s` and `1month` are all one minute. There is no unit for days. |
| score | a whole number, `INFINITY` or `-INFINITY` | Text after a number is dropped, so `1,000` is 1. |
| boolean | `true`, `yes`, `y`, `on`, `1`, or `false`, `no`, `n`, `off`, `0`, in any case | In a meta attribute, anything else is false. |
| role | `Started`, `Stopped`, `Promoted` or `Unpromoted`, in any case | `Master` and `Slave` |

These are Pacemaker's rules, with two exceptions. Rhapsody also reads `infinity` in lower case, which is 0 for Pacemaker, and
an ISO 8601 duration such as `PT30S` in a timeout, which Pacemaker ignores.

A new value that would be misread is [refused](../refusals.md), such as `maintenance=ture` or `1h30m`. A value that is only odd gets
a warning, such as `100.0`. So does a name that is nearly one of those below. `status` and `cluster verify` name those that are stored already.
";

/// One section of the page, with one table.
struct Section {
    title: &'static str,
    introduction: &'static str,
    rows: &'static [Setting],
}

const SECTIONS: &[Section] = &[
    Section {
        title: "corosync.conf",
        introduction: "Names are paths of sections. Times are in milliseconds.",
        rows: COROSYNC,
    },
    Section {
        title: "Cluster properties",
        introduction: "Sets of properties may have scores and date rules. Of two names the first one \
                       takes precedence.",
        rows: PROPERTIES,
    },
    Section {
        title: "Parameters of fence devices",
        introduction: "They are set beside the parameters of the fence agent.",
        rows: FENCING,
    },
    Section {
        title: "Meta attributes of resources",
        introduction: "Groups, clones and the resource defaults pass them on.",
        rows: PRIMITIVE_META,
    },
    Section {
        title: "Meta attributes of clones",
        introduction: "A group has `ordered` too, where it is true by default.",
        rows: CLONE_META,
    },
    Section {
        title: "Other meta attributes",
        introduction: "They apply to groups or to fence devices.",
        rows: OTHER_META,
    },
    Section {
        title: "Options of operations",
        introduction: "They are also the names of the operation defaults.",
        rows: OPERATION,
    },
    Section {
        title: "Parameters of resources",
        introduction: "One value has a special meaning.",
        rows: &[SECRET_REFERENCE],
    },
    Section {
        title: "sbd",
        introduction: "Variables of `/etc/default/sbd` or `/etc/sysconfig/sbd`. `status` warns of any \
                       other `SBD_*` variable.",
        rows: SBD,
    },
];

fn page() -> String {
    let mut page = INTRODUCTION.to_owned();
    for Section { title, introduction, rows } in SECTIONS {
        page += &format!("\n## {title}\n\n{introduction}\n\n");
        page += "| Name | Default | Meaning | State | Note |\n|---|---|---|---|---|\n";
        page.extend(rows.iter().map(table_row));
    }
    page
}

fn table_row(row: &Setting) -> String {
    let names = code_spans(row.names(), ", ");
    let default = row.default.map(code_span).unwrap_or_default();
    format!("| {names} | {default} | {} | {} | {} |\n", meaning_cell(row), state_cell(row), row.note)
}

/// The meaning, followed by the allowed values if the type lists them.
fn meaning_cell(row: &Setting) -> String {
    match row.kind.strip_prefix("select:") {
        Some(values) => format!("{}: {}", row.meaning, code_spans(values.split(','), ", ")),
        None => row.meaning.to_owned(),
    }
}

/// One of the states that [`INTRODUCTION`] defines, with the values that are exempt from it.
fn state_cell(row: &Setting) -> String {
    let state = match row.support {
        Support::Honoured => "honoured",
        Support::Harmless => "harmless here",
        Support::Unsupported => "not supported: warning",
        Support::Unsafe => "not supported: refused",
    };
    if row.neutral.is_empty() {
        return state.to_owned();
    }
    format!("{state} unless {}", code_spans(row.neutral.iter().copied(), " or "))
}

/// Markdown has no empty code span, so an empty value is shown as a pair of quotes.
fn code_span(text: &str) -> String {
    format!("`{}`", if text.is_empty() { "\"\"" } else { text })
}

fn code_spans<'a>(texts: impl Iterator<Item = &'a str>, separator: &str) -> String {
    texts.map(code_span).collect::<Vec<_>>().join(separator)
}

#[test]
fn the_reference_page_matches_the_table() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/options.md");
    if std::env::var_os("UPDATE").is_some() {
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, page()).unwrap();
    }
    let stored = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(stored == page(), "{} is out of date: make reference", path.display());
}
