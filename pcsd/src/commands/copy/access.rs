//! The owner, the group and the extended attributes of a file. Accounts travel by name, also within an ACL.

use crate::auth::accounts::{self, Lookup};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_procedures::copy::{ACL, Attributes, Version};
use rustix::fs::XattrFlags;
use rustix::io::Errno;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;

pub const SELINUX_LABEL: &str = "security.selinux";
/// Each node sets its own security labels.
const OF_THE_NODE: [&str; 3] = [SELINUX_LABEL, "security.ima", "security.evm"];
const ACLS: [&str; 2] = [ACL, "system.posix_acl_default"];
/// The kernel's limit for a value, and for a list of names.
const BYTES_MAX: usize = 64 << 10;
// An ACL is this header and its entries. Each has a tag, the permissions and an id.
const ACL_HEADER: [u8; 4] = 2u32.to_le_bytes();
const ACL_USER: u16 = 2;
const ACL_GROUP: u16 = 8;
const NO_ID: u32 = u32::MAX;

pub fn user_name(uid: u32) -> io::Result<String> {
    Ok(accounts::name_of(uid).map_err(io::Error::other)?.unwrap_or_else(|| uid.to_string()))
}

pub fn group_name(gid: u32) -> io::Result<String> {
    Ok(accounts::group_name(gid).map_err(io::Error::other)?.unwrap_or_else(|| gid.to_string()))
}

fn user_id(name: &str) -> Result<u32, String> {
    id_of("user", name, accounts::user_ids(name).map(|ids| ids.map(|(uid, _)| uid)), accounts::name_of)
}

fn group_id(name: &str) -> Result<u32, String> {
    id_of("group", name, accounts::group_id(name), accounts::group_name)
}

/// A number stands only for an id that has no name here either. The error says what a file needs.
fn id_of(
    kind: &str,
    name: &str,
    found: Lookup<Option<u32>>,
    name_of: fn(u32) -> Lookup<Option<String>>,
) -> Result<u32, String> {
    let id = found.and_then(|found| match (found, name.parse()) {
        (None, Ok(id)) => Ok(name_of(id)?.is_none().then_some(id)),
        _ => Ok(found),
    });
    id.map_err(|error| format!("a {kind}, but this node {error}"))?
        .filter(|id| *id != NO_ID)
        .ok_or_else(|| format!("the {kind} '{name}', which this node does not have"))
}

/// The names of the attributes that are copied. `list` fills a buffer as `listxattr` does.
pub fn attribute_names(list: impl FnOnce(&mut [u8]) -> Result<usize, Errno>) -> io::Result<Vec<String>> {
    let mut buffer = vec![0; BYTES_MAX];
    let length =
        list(&mut buffer).or_else(|error| if error == Errno::OPNOTSUPP { Ok(0) } else { Err(error) })?;
    let names = str::from_utf8(&buffer[..length])
        .map_err(|_| io::Error::other("the name of one of its attributes is not UTF-8"))?;
    let is_copied = |name: &&str| !OF_THE_NODE.contains(name) && !Version::is_acl_alias(name);
    Ok(names.split_terminator('\0').filter(is_copied).map(str::to_owned).collect())
}

pub fn read_attributes(file: &File) -> io::Result<Attributes> {
    let mut attributes = Attributes::new();
    for name in attribute_names(|buffer| rustix::fs::flistxattr(file, buffer))? {
        let mut value = vec![0; BYTES_MAX];
        let length = rustix::fs::fgetxattr(file, &name, &mut value[..])?;
        let value = &value[..length];
        let text =
            if ACLS.contains(&name.as_str()) { acl_text(value)? } else { BASE64_STANDARD.encode(value) };
        attributes.insert(name, text);
    }
    Ok(attributes)
}

/// The lines are sorted, because the kernel's order follows the ids.
fn acl_text(value: &[u8]) -> io::Result<String> {
    let line = |entry: &[u8; 8]| {
        let (tag, id) = (u16::from_le_bytes([entry[0], entry[1]]), [entry[4], entry[5], entry[6], entry[7]]);
        let name = match tag {
            ACL_USER => user_name(u32::from_le_bytes(id))?,
            ACL_GROUP => group_name(u32::from_le_bytes(id))?,
            _ => String::new(),
        };
        Ok(format!("{tag}:{}:{name}", entry[2]))
    };
    let mut lines: Vec<String> = value
        .get(ACL_HEADER.len()..)
        .unwrap_or_default()
        .as_chunks()
        .0
        .iter()
        .map(line)
        .collect::<io::Result<_>>()?;
    lines.sort();
    Ok(lines.join("\n"))
}

fn acl_bytes(text: &str) -> Result<Vec<u8>, String> {
    fn fields(line: &str) -> Option<(u16, u16, &str)> {
        let (tag, rest) = line.split_once(':')?;
        let (permissions, name) = rest.split_once(':')?;
        Some((tag.parse().ok()?, permissions.parse().ok()?, name))
    }
    let mut entries = Vec::new();
    for line in text.lines() {
        let (tag, permissions, name) = fields(line).ok_or("a valid ACL")?;
        let id = match tag {
            ACL_USER => user_id(name)?,
            ACL_GROUP => group_id(name)?,
            _ => NO_ID,
        };
        entries.push((tag, id, permissions));
    }
    entries.sort_unstable();
    let mut bytes = ACL_HEADER.to_vec();
    for (tag, id, permissions) in entries {
        bytes.extend(tag.to_le_bytes().into_iter().chain(permissions.to_le_bytes()).chain(id.to_le_bytes()));
    }
    Ok(bytes)
}

/// The access of a version, with this node's ids.
pub struct Access {
    pub uid: u32,
    pub gid: u32,
    mode: u32,
    attributes: Vec<(String, Vec<u8>)>,
}

impl Access {
    pub fn of(path: &str, version: &Version) -> Result<Access, String> {
        let decode = |(name, text): (&String, &String)| {
            let plain = || BASE64_STANDARD.decode(text).map_err(|_| "a valid attribute".to_owned());
            Ok((name.clone(), if ACLS.contains(&name.as_str()) { acl_bytes(text)? } else { plain()? }))
        };
        let translate = || -> Result<Access, String> {
            // An ACL may take away the permission to set the others, and `user.` sorts after it.
            let attributes = version.copied_attributes().rev().map(decode).collect::<Result<_, String>>()?;
            Ok(Access {
                uid: user_id(&version.owner)?,
                gid: group_id(&version.group)?,
                mode: version.mode,
                attributes,
            })
        };
        translate().map_err(|what| format!("{path} needs {what}"))
    }

    /// The owner comes first, because its change clears capabilities and the set-user-ID bit. An ACL that the file has
    /// inherited from its directory is removed.
    pub fn set(&self, file: &File) -> io::Result<()> {
        std::os::unix::fs::fchown(file, Some(self.uid), Some(self.gid))?;
        for name in attribute_names(|buffer| rustix::fs::flistxattr(file, buffer))? {
            if !self.attributes.iter().any(|(wanted, _)| *wanted == name) {
                rustix::fs::fremovexattr(file, &name)?;
            }
        }
        for (name, value) in &self.attributes {
            rustix::fs::fsetxattr(file, name, value, XattrFlags::empty())
                .map_err(|error| io::Error::other(format!("its attribute {name} cannot be set: {error}")))?;
        }
        file.set_permissions(Permissions::from_mode(self.mode))
    }
}
