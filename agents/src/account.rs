//! Runs a command as another user, with that user's groups and home.
//!
//! Unsafe because the standard library cannot give a child further groups.
#![allow(unsafe_code)]

use crate::child;
use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

#[derive(Debug, PartialEq, Eq)]
pub struct Account {
    name: String,
    uid: Uid,
    gid: Gid,
    groups: Vec<Gid>,
    home: String,
}

impl Account {
    /// Asks the name service switch, through programs, because a directory server may hang.
    pub fn find(user: &str, timeout: Duration) -> Result<Account, String> {
        let ask = |program: &str, first: &str| {
            let mut command = Command::new(program);
            command.args([first, "--", user]).stdout(Stdio::piped()).stderr(Stdio::null());
            child::run(&mut command, "", timeout / 2)
                .map_err(|reason| format!("cannot find the user {user}: {reason}"))
        };
        Account::parse(&ask("getent", "passwd")?, &ask("id", "-G")?)
            .ok_or_else(|| format!("cannot read the account of the user {user}"))
    }

    /// Parses a line of /etc/passwd, and the ids of the user's groups.
    fn parse(entry: &str, groups: &str) -> Option<Account> {
        // The highest number means "leave unchanged" to the kernel.
        let id = |text: &str| text.parse().ok().filter(|id| *id != u32::MAX);
        let [name, _, uid, gid, _, home, ..] = entry.split(':').collect::<Vec<_>>()[..] else { return None };
        Some(Account {
            name: name.to_owned(),
            uid: Uid::from_raw(id(uid)?),
            gid: Gid::from_raw(id(gid)?),
            groups: groups.split_whitespace().map(|gid| id(gid).map(Gid::from_raw)).collect::<Option<_>>()?,
            home: home.to_owned(),
        })
    }

    pub fn apply_to(self, command: &mut Command) {
        let Account { name, uid, gid, groups, home } = self;
        command.env("HOME", home).env("USER", &name).env("LOGNAME", name);
        let switch = move || {
            if geteuid().is_root() {
                set_thread_groups(&groups)?;
            }
            set_thread_res_gid(gid, gid, gid)?;
            Ok(set_thread_res_uid(uid, uid, uid)?)
        };
        // SAFETY: the closure makes only system calls, and allocates nothing. The child has a single thread.
        unsafe { command.pre_exec(switch) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_gets_the_groups_and_the_home() {
        // Only root can become another user.
        let (uid, gid) = (geteuid().as_raw(), rustix::process::getegid().as_raw());
        let (ids, groups) = if uid == 0 { ("71:72".into(), "72 73") } else { (format!("{uid}:{gid}"), "") };
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "echo $USER $HOME $(id -u):$(id -g) $(id -G)"]);
        Account::parse(&format!("db:x:{ids}::/srv/db:/bin/sh\n"), groups).unwrap().apply_to(&mut command);
        let seen = String::from_utf8(command.output().unwrap().stdout).unwrap();
        assert!(seen.starts_with(&format!("db /srv/db {ids} {groups}")), "{seen}");
    }

    #[test]
    fn an_unknown_user_is_named() {
        let find = |user| Account::find(user, Duration::from_secs(40));
        assert!(find("root").unwrap().uid.is_root());
        assert!(find("-no-such").unwrap_err().starts_with("cannot find the user -no-such"));
        assert_eq!(Account::parse("db:x:4294967295:1::/:", "1"), None);
    }
}
