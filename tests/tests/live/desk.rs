//! Runs the scripts of a page as `nobody`, on a host that knows the nodes' names and has no daemon and no agents.

use rhapsody_tests::{Cluster, bin_dir};

/// Makes the lab's client such a host. Its home directory outlasts a script.
const ENTER: &str = r#"
    cd; mkdir -p bin; chown nobody .
    for program; do touch "bin/${program##*/}"; mount --bind "$program" "bin/${program##*/}"; done
    mount --bind ../etc/hosts /etc/hosts
    mount --rbind . /srv
    for hidden in /run /var/lib /var/log /tmp /usr/lib/ocf /etc/corosync; do
        [ ! -d $hidden ] || mount -t tmpfs none $hidden
    done
    exec setpriv --reuid=65534 --regid=65534 --clear-groups \
        env -i -C /srv HOME=/srv PATH=/srv/bin:/usr/bin:/bin timeout 240 bash -eu -o pipefail script
"#;

/// Runs a script that must succeed, with only these of our programs. Returns both of its streams.
pub fn run(c: &Cluster, programs: &[&str], script: &str) -> String {
    c.write("client", "~/enter", ENTER);
    c.write("client", "~/script", script);
    let programs: Vec<_> =
        programs.iter().map(|name| format!("'{}'", bin_dir().join(name).display())).collect();
    // To a file, because a process in the background may outlive the script.
    let command = format!("unshare --mount sh -e ~/enter {} > ~/out 2>&1", programs.join(" "));
    c.ok("client", &format!("rm -f ~/out; {command}; code=$?; cat ~/out; exit $code"))
}

/// The page's code blocks of one language, joined.
pub fn blocks(page: &str, language: &str) -> String {
    page.split("```")
        .skip(1)
        .step_by(2)
        .filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'))
        .collect()
}

/// Asserts that `output` has the printed lines in their order. `...` stands for any text, and the spacing may differ.
pub fn assert_shows(output: &str, printed: &str) {
    let squeeze = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let squeezed = squeeze(output);
    let mut rest = squeezed.as_str();
    for part in printed.lines().flat_map(|line| line.split("...")).map(squeeze) {
        rest = rest.split_once(&part).unwrap_or_else(|| panic!("no {part:?} in:\n{output}")).1;
    }
}
