//! `modgroup`: moves a primitive into a group, or out of it.

use crate::language::Kind;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::WorkingCopy;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// `modgroup GROUP add ID [after|before ID]`, `modgroup GROUP remove ID`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (group_id, action, id) = (&words[1], &words[2], &words[3]);
    let work = shell.work()?;
    let group = Group::find(work, group_id)?;
    match action.as_str() {
        "add" => group.add(work, id, &words[4..])?,
        "remove" => group.remove(&mut work.cib, id)?,
        _ => return Err(usage_error(&format!("Expected add or remove, not {action}"))),
    }
    work.touch(Kind::Group, group_id);
    Ok(())
}

/// A group, with the members that it has before the change.
struct Group<'a> {
    id: &'a str,
    element: Element,
    members: Vec<Element>,
}

impl<'a> Group<'a> {
    fn find(work: &WorkingCopy, id: &'a str) -> Result<Group<'a>, Failure> {
        let Some(group) = work.find(id).filter(|object| object.kind == Kind::Group) else {
            return Err(usage_error(&format!("group {id} does not exist")));
        };
        let members = work.cib.children_named(group.element, "primitive").collect();
        Ok(Group { id, element: group.element, members })
    }

    /// Returns the index of the member `id`. Fails if there is no such member.
    fn index_of(&self, cib: &Cib, id: &str) -> Result<usize, Failure> {
        let index = self.members.iter().position(|member| cib.attr(*member, "id") == Some(id));
        index.ok_or_else(|| usage_error(&format!("{id} is not member of {}", self.id)))
    }

    /// Moves the top-level primitive `id` into the group. `position` is `after ID`, `before ID`, or empty for the end.
    fn add(&self, work: &mut WorkingCopy, id: &str, position: &[String]) -> CommandResult {
        let (cib, group) = (&work.cib, self.id);
        let index = match position {
            [] => self.members.len(),
            [side, member] if side == "before" => self.index_of(cib, member)?,
            [side, member] if side == "after" => self.index_of(cib, member)? + 1,
            _ => return Err(usage_error("Expected after or before, and a member")),
        };
        if self.index_of(cib, id).is_ok() {
            return Err(format!("child {id} listed more than once in group {group}").into());
        }
        let Some(child) = work.find(id) else {
            return Err(format!("{group} refers to missing object {id}").into());
        };
        if child.kind != Kind::Primitive {
            let kind = child.kind.command();
            return Err(format!("a group may contain only primitives; {id} is {kind}").into());
        }
        if cib.parent(child.element) != cib.resources() {
            return Err(format!("{id} is in another group, clone or bundle already").into());
        }
        work.cib.move_before(child.element, self.element, self.members.get(index).copied());
        Ok(())
    }

    /// Makes the member `id` a top-level primitive.
    fn remove(&self, cib: &mut Cib, id: &str) -> CommandResult {
        let member = self.members[self.index_of(cib, id)?];
        if self.members.len() == 1 {
            let group = self.id;
            let text =
                format!("{id} is the last member of group {group}; 'delete {group}' removes the group");
            return Err(text.into());
        }
        let resources = cib.resources_mut();
        cib.move_before(member, resources, None);
        Ok(())
    }
}

fn usage_error(text: &str) -> Failure {
    format!("configure.modgroup: {text}").into()
}
