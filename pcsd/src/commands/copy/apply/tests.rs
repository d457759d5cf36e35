//! What happens on a node between the staging and the renaming. `pcsd/tests/copy.rs` has whole copies.

use super::super::limits::Forbidden;
use super::*;
use rhapsody_host::Paths;
use serde_json::json;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

const FILE: &str = "/etc/web/conf.d/site.conf";

struct Node {
    root: tempfile::TempDir,
    work: Work,
}

impl Node {
    /// A node that has staged "new" for a file with "old".
    fn staged() -> Node {
        let mut node = Node { root: tempfile::tempdir().unwrap(), work: Work::default() };
        fs::create_dir_all(node.at("/etc/web/conf.d")).unwrap();
        fs::write(node.at(FILE), "old").unwrap();
        let from = Tree::new(&node.paths(), Forbidden::default()).read(FILE).unwrap().1.version;
        let mut to = from.clone();
        to.content = Content::File(digest(b"new"));
        node.work
            .changes
            .push(serde_json::from_value(json!({"path": FILE, "from": from, "to": to})).unwrap());
        node.take(Step::Stage).unwrap();
        node
    }

    fn paths(&self) -> Paths {
        Paths::below(self.root.path())
    }

    fn at(&self, path: &str) -> PathBuf {
        self.paths().at(path)
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.at(path)).unwrap()
    }

    fn take(&self, step: Step) -> Result<(), String> {
        let contents = [(digest(b"new"), BASE64_STANDARD.encode("new"))].into();
        let tree = Tree::new(&self.paths(), Forbidden::default());
        take(&tree, &mut Store::open(&self.paths()).unwrap(), step, &self.work, &contents)
    }
}

#[test]
fn nothing_is_staged_beside_the_file_and_each_step_can_be_repeated() {
    let node = Node::staged();
    node.take(Step::Stage).unwrap();
    assert_eq!((node.at("/etc/web/conf.d").read_dir().unwrap().count(), node.read(FILE)), (1, "old".into()));
    for step in [Step::Install, Step::Install, Step::Discard] {
        node.take(step).unwrap();
        assert_eq!(node.read(FILE), "new");
    }
    assert_eq!(node.read(&format!("/var/lib/rhapsody/copies/{}", digest(b"old"))), "old");
    assert!(!node.at("/var/lib/rhapsody/copies").join(STAGED).exists());
}

#[test]
fn an_edit_after_the_staging_stays() {
    let node = Node::staged();
    fs::write(node.at(FILE), "edit").unwrap();
    assert!(node.take(Step::Install).unwrap_err().contains("has changed during the copy"));
    assert_eq!(node.read(FILE), "edit");
}

#[test]
fn a_file_that_is_opened_after_the_staging_stays() {
    let node = Node::staged();
    let _open = File::options().append(true).open(node.at(FILE)).unwrap();
    assert!(node.take(Step::Install).unwrap_err().contains("is open for writing"));
    assert_eq!(node.read(FILE), "old");
}

#[test]
fn a_link_that_appears_after_the_staging_is_not_followed() {
    for (path, moved) in
        [("/etc/web", "/away/conf.d/site.conf"), ("/etc/web/conf.d", "/away/site.conf"), (FILE, "/away")]
    {
        let node = Node::staged();
        fs::rename(node.at(path), node.at("/away")).unwrap();
        symlink(node.at("/away"), node.at(path)).unwrap();
        assert!(node.take(Step::Install).is_err(), "{path}");
        assert_eq!(node.read(moved), "old");
    }
}

#[test]
fn a_run_installs_only_what_it_has_staged() {
    let mut node = Node::staged();
    node.work.run = 7;
    node.take(Step::Discard).unwrap();
    assert!(node.take(Step::Install).is_err());
    assert_eq!(node.read(FILE), "old");
    node.work.run = 0;
    node.take(Step::Install).unwrap();
    assert_eq!(node.read(FILE), "new");
}

#[test]
fn an_owner_that_the_node_lacks_is_refused() {
    let mut node = Node::staged();
    // The number 0 has a name here, so it would mean another user than on a node where it has none.
    for owner in ["no-such-user", "0"] {
        node.work.changes[0].to.owner = owner.to_owned();
        assert!(node.take(Step::Check).unwrap_err().contains(&format!("needs the user '{owner}'")));
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_replaced_file_keeps_its_label_and_anything_new_gets_that_of_its_place() {
    use super::super::access::SELINUX_LABEL;
    let (own, of_place) = ("system_u:object_r:cert_t:s0\0", "system_u:object_r:httpd_config_t:s0\0");
    let mut node = Node::staged();
    for (path, label) in [(FILE, own), ("/etc/web/conf.d", of_place)] {
        rustix::fs::setxattr(node.at(path), SELINUX_LABEL, label.as_bytes(), rustix::fs::XattrFlags::empty())
            .unwrap();
    }
    let link = Content::Link("../site.conf".to_owned());
    for (name, content) in
        [("d", Content::Directory), ("d/file", Content::File(digest(b"new"))), ("d/link", link)]
    {
        let mut change = node.work.changes[0].clone();
        (change.path, change.from, change.to.content) =
            (format!("/etc/web/conf.d/{name}"), Version::default(), content);
        node.work.changes.push(change);
    }
    node.take(Step::Stage).and_then(|()| node.take(Step::Install)).unwrap();
    for Change { path, .. } in &node.work.changes {
        let mut label = [0; 100];
        let length = rustix::fs::lgetxattr(node.at(path), SELINUX_LABEL, &mut label[..]).unwrap();
        assert_eq!(str::from_utf8(&label[..length]), Ok(if path == FILE { own } else { of_place }), "{path}");
    }
}

#[test]
fn the_second_name_of_an_acl_from_an_older_node_is_neither_compared_nor_set() {
    let mut node = Node::staged();
    let Change { from, to, .. } = &mut node.work.changes[0];
    for version in [from, to] {
        version.attributes.insert("trusted.SGI_ACL_FILE".to_owned(), "AAAA".to_owned());
    }
    node.take(Step::Stage).and_then(|()| node.take(Step::Install)).unwrap();
    assert_eq!(node.read(FILE), "new");
    assert!(rustix::fs::getxattr(node.at(FILE), "trusted.SGI_ACL_FILE", &mut [0_u8; 8][..]).is_err());
}
