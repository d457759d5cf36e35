//! Pages and dialogs on a CIB in memory, with the real operations. `tests/console` covers pcsd and the browser.

use crate::{Backend, Cluster, Context, Error, Failover, Input, Mode, Outcome, Reply, Session};
use rhapsody_agents_catalog::NoAgents;
use rhapsody_cib::Cib;
use rhapsody_ops::Env;
use rhapsody_ops::objects::Kind;
use rhapsody_status::Status;
use serde_json::{Value, from_value, json};
use std::cell::RefCell;

struct Console {
    cib: RefCell<Cib>,
    may_write: bool,
}

impl Backend for Console {
    fn run(&self, command: &'static str, params: Value, mode: Mode) -> Result<Outcome, Error> {
        let mut cib = self.cib.borrow().clone();
        let env = Env { agents: &NoAgents, now: 0, live: false, nodes: Vec::new() };
        let rhapsody_ops::Outcome { done, reports, result, .. } =
            rhapsody_ops::run(command, params, &mut cib, &env);
        if !matches!(mode, Mode::DryRun) {
            self.cib.replace(cib);
        }
        if done {
            Ok(Outcome { result, reports, ..Outcome::default() })
        } else {
            Err(Error { status: 422, reports })
        }
    }

    fn failovers(&self) -> Result<Vec<Failover>, Error> {
        Ok(Vec::new())
    }
}

impl Console {
    fn new() -> Console {
        Console { cib: Cib::parse(include_str!("../testdata/cluster.xml")).unwrap().into(), may_write: true }
    }

    /// `target` is the path of a page, or the name of a dialog.
    fn request(&self, target: &str, fields: &str) -> Reply {
        let cib = &self.cib.borrow().clone();
        let quorum = json!({
            "quorate": true, "expected_votes": 2, "highest_expected": 2, "total_votes": 2, "quorum": 2,
            "flags": [], "view": 1, "members": [],
        });
        let members = &from_value(json!({"view": 1, "local": "n1", "members": []})).unwrap();
        let cluster = Cluster {
            cib,
            status: &Status::new(cib, 0),
            quorum: &from_value(quorum).unwrap(),
            members,
            version: "0.1",
        };
        let session = Session { may_write: self.may_write, ..Session::default() };
        let context = Context { backend: self, session, node: "n1", now: 0, cluster: Ok(cluster) };
        let render = if target.starts_with('/') { crate::page } else { crate::dialog };
        render(&context, target, &Input::parse(fields.as_bytes()))
    }

    fn spec(&self, kind: Kind, id: &str) -> Option<Value> {
        kind.get(&self.cib.borrow(), id)
    }
}

const PAGES: [&str; 5] = ["/", "/ui/resources", "/ui/resource", "/ui/constraints", "/ui/node"];

#[test]
fn names_descriptions_and_agent_output_stay_text() {
    let console = Console::new();
    for path in PAGES {
        let html = console.request(path, if path == "/ui/node" { "id=<i>n2" } else { "id=db" }).html;
        assert!(html.contains("&lt;i&gt;") && !html.contains("<i>"), "{path}: {html}");
    }
    assert!(console.request("/ui/resource", "id=db").html.contains("<pre>&lt;i&gt;disk full</pre>"));
}

#[test]
fn a_failure_is_a_problem_with_its_next_step() {
    let html = Console::new().request("/", "").html;
    assert!(html.contains("Resource db is not running."), "{html}");
    assert!(html.contains(r#"data-dialog="cleanup" data-fields="id=db&amp;node=n1""#), "{html}");
}

#[test]
fn a_reader_has_no_buttons_and_no_dialogs() {
    let console = Console { may_write: false, ..Console::new() };
    for path in PAGES {
        let html = console.request(path, if path == "/ui/node" { "id=n1" } else { "id=web" }).html;
        assert!(!html.contains("data-dialog") && !html.contains("data-move"), "{path}: {html}");
    }
    assert_eq!(console.request("disable", "id=web&step=apply").status, 403);
}

#[test]
fn an_invalid_form_marks_the_field_and_changes_nothing() {
    let console = Console::new();
    let before = console.cib.borrow().to_xml();
    for (dialog, fields, wrong) in [
        ("group", "name=&members=web", "name"),
        ("group", "name=1st&members=web&description=1st", "name"),
        ("group", "name=g&members=web%0Aabsent", "members"),
        ("group", "name=g&members=web&meta=priority", "meta"),
        ("constraint", "type=location&name=home&resource=web&node=n1", "name"),
        ("constraint", "type=location&name=c&resource=web&node=n1&score=high", "score"),
        ("resource", "id=web&operations=interval%3D5s", "operations"),
        ("delete", "id=web&confirm=db", "confirm"),
    ] {
        let Reply { status, html } = console.request(dialog, &format!("{fields}&step=apply"));
        assert_eq!(status, 422, "{fields}");
        assert!(
            html.contains(&format!(r#"aria-invalid="true" aria-describedby="notes-{wrong}""#)),
            "{fields}: {html}"
        );
    }
    assert_eq!(console.cib.borrow().to_xml(), before);
}

#[test]
fn only_the_last_step_creates_an_object() {
    let console = Console::new();
    for (dialog, kind, name, fields) in [
        ("constraint", Kind::Constraint, "c", "type=colocation&resource=web&with=db"),
        ("constraint", Kind::Constraint, "o", "type=order&first=db&then=web&options.kind=Optional"),
        ("constraint", Kind::Constraint, "t", "type=ticket&resource=db&ticket=site"),
        ("constraint", Kind::Constraint, "l", "type=location&resource=db&rule=pingd+lt+1&score=-INFINITY"),
        ("group", Kind::Group, "g", "members=web&meta=priority%3D5"),
        ("clone", Kind::Clone, "all", "resource=g&meta.clone-max=2"),
    ] {
        for step in ["edit", "review", "apply"] {
            let reply = console.request(dialog, &format!("name={name}&{fields}&step={step}"));
            assert_eq!(reply.status, 200, "{fields}: {}", reply.html);
            assert_eq!(console.spec(kind, name).is_some(), step == "apply", "{fields}: {step}");
        }
    }
}

#[test]
fn an_edit_keeps_the_rest_of_the_object() {
    let console = Console::new();
    let mut expected = console.spec(Kind::Resource, "web").unwrap();
    expected["description"] = json!("shop");
    console.request("resource", "id=web&description=shop&step=apply");
    assert_eq!(console.spec(Kind::Resource, "web"), Some(expected));
}

/// The hidden field with the values that a form was opened with.
fn fingerprint(form: &str) -> String {
    let value = form.split(r#"name="fingerprint" value=""#).nth(1).unwrap().split('"').next().unwrap();
    crate::input::encode(&[("fingerprint", &value.replace("&amp;", "&"))])
}

#[test]
fn a_form_keeps_a_concurrent_edit_and_asks_before_it_replaces_one() {
    for (dialog, kind, id, [first, second], group) in [
        ("resource", Kind::Resource, "web", ["resource-stickiness", "migration-threshold"], "meta"),
        ("properties", Kind::Properties, "", ["batch-limit", "migration-limit"], "properties"),
    ] {
        let console = Console::new();
        let save = |values: [&str; 2], opened: &str| {
            let fields = format!("{group}.{first}={}&{group}.{second}={}", values[0], values[1]);
            console.request(dialog, &format!("id={id}&{fields}&{opened}&step=apply"))
        };
        let saved = || {
            let spec = console.spec(kind, id).unwrap();
            [first, second].map(|name| spec.get(group).unwrap_or(&spec)[name].as_str().unwrap().to_owned())
        };
        assert_eq!(save(["1", "1"], "").status, 200);
        let opened = fingerprint(&console.request(dialog, &format!("id={id}")).html);
        save(["2", "1"], "");
        assert_eq!(save(["1", "3"], &opened).status, 200);
        assert_eq!(saved(), ["2", "3"]);

        let conflict = save(["4", "3"], &opened);
        assert!(conflict.status == 422 && conflict.html.contains("changed this to '2'"), "{}", conflict.html);
        assert_eq!(saved(), ["2", "3"]);
        save(["4", "3"], &fingerprint(&conflict.html));
        assert_eq!(saved(), ["4", "3"]);
    }
}

#[test]
fn fencing_levels_are_added_listed_and_deleted() {
    let console = Console::new();
    let fields =
        "target=rack%3D1&target_type=a+node+attribute,+as+name%3Dvalue&level=2&devices=a%0Ab&step=apply";
    let refused = console.request("level", fields);
    assert!(refused.status == 422 && refused.html.contains("Override these errors"), "{}", refused.html);
    assert_eq!(console.request("level", &format!("{fields}&force=on")).status, 200);
    let is_listed =
        || console.request("/ui/settings", "").html.contains("<td>nodes with rack=1</td><td>2</td>");
    assert!(is_listed());
    assert_eq!(console.request("delete-level", "id=fl-rack-2&confirm=fl-rack-2&step=apply").status, 200);
    assert!(!is_listed());
}
