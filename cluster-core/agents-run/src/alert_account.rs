//! Runs alert agents without root's privileges, through setpriv(1).

use crate::exec::Command;

/// Alerts run as this account, as in Pacemaker.
const CLUSTER_ACCOUNT: &str = "hacluster";
/// The account that is used if /etc/passwd lacks [`CLUSTER_ACCOUNT`] or cannot be read.
const FALLBACK: Account<'static> = Account { name: "nobody", uid: "65534", gid: "65534", home: "/" };

/// The fields that we need from an entry of passwd(5).
struct Account<'a> {
    name: &'a str,
    uid: &'a str,
    gid: &'a str,
    home: &'a str,
}

/// Turns a command of setpriv into one that runs `program` as the account for alerts. Any earlier arguments are
/// replaced.
pub fn as_account(mut setpriv: Command, program: &str) -> Command {
    let passwd = std::fs::read_to_string(rhapsody_host::system::PASSWD).unwrap_or_default();
    set_account(&mut setpriv, &passwd);
    setpriv.arg("--").arg(program)
}

/// Sets the options of setpriv that select the account, and the variables that describe it.
fn set_account(setpriv: &mut Command, passwd: &str) {
    let (Account { name, uid, gid, home }, groups_option) = match find_account(passwd, CLUSTER_ACCOUNT) {
        Some(account) => (account, "--init-groups"),
        None => (FALLBACK, "--clear-groups"),
    };
    setpriv.args = vec![format!("--reuid={uid}"), format!("--regid={gid}"), groups_option.to_owned()];
    for (variable, value) in [("HOME", home), ("USER", name), ("LOGNAME", name)] {
        setpriv.env.insert(variable.to_owned(), value.to_owned());
    }
}

fn find_account<'a>(passwd: &'a str, name: &str) -> Option<Account<'a>> {
    let entry = passwd.lines().find(|line| line.split(':').next() == Some(name))?;
    let fields: Vec<&str> = entry.split(':').collect();
    let [name, _password, uid, gid, _comment, home, ..] = fields[..] else { return None };
    Some(Account { name, uid, gid, home })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOT_ENTRY: &str = "root:x:0:0:root:/root:/bin/sh\n";

    fn setpriv_for(passwd: &str) -> Command {
        let mut command = Command::new("setpriv").env("HOME", "/root");
        set_account(&mut command, passwd);
        command
    }

    #[test]
    fn agents_run_as_the_cluster_account_with_its_home() {
        let command =
            setpriv_for(&format!("{ROOT_ENTRY}hacluster:x:105:109::/var/lib/pacemaker:/bin/false\n"));
        assert_eq!(command.args, ["--reuid=105", "--regid=109", "--init-groups"]);
        assert_eq!(command.env["USER"], "hacluster");
        assert_eq!(command.env["HOME"], "/var/lib/pacemaker");
    }

    #[test]
    fn agents_run_unprivileged_if_the_cluster_account_is_missing() {
        let command = setpriv_for(ROOT_ENTRY);
        assert_eq!(command.args, ["--reuid=65534", "--regid=65534", "--clear-groups"]);
        assert_eq!(command.env["USER"], "nobody");
        assert_eq!(command.env["HOME"], "/");
    }
}
