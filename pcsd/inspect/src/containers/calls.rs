//! Reads calls of Docker and Podman from command lines and shell scripts.

/// The verbs that matter, and others after which one of those would be a mere argument.
const VERBS: [&str; 22] = [
    "run", "create", "start", "up", "play", "stop", "kill", "rm", "down", "exec", "logs", "pull", "build",
    "ps", "inspect", "wait", "attach", "load", "image", "volume", "network", "system",
];
/// These words can precede the program of a command.
const PREFIXES: [&str; 15] = [
    "exec", "env", "sudo", "nice", "timeout", "sh", "bash", "dash", "python", "python3", "if", "then",
    "else", "do", "!",
];

/// The options of `run` and `create` that take no value.
const SWITCHES: &str = "--detach --interactive --tty --rm --rmi --replace --init --privileged --read-only \
    --read-only-tmpfs --publish-all --quiet --no-healthcheck --no-hosts --no-hostname --oom-kill-disable --sig-proxy \
    --env-host --http-proxy --rootfs --tls-verify --passwd --unsetenv-all --disable-content-trust";
const SWITCH_LETTERS: &str = "ditPq";

/// One call of a container runtime.
#[derive(Debug, Clone, PartialEq)]
pub struct Call {
    pub is_podman: bool,
    pub is_compose: bool,
    program: String,
    verb: String,
    /// The words between the program and the verb.
    before: Vec<String>,
    after: Vec<String>,
}

/// The calls in one command line, which may be that of a shell.
pub(crate) fn in_command(line: &str) -> Vec<Call> {
    match line.split_whitespace().next().is_some_and(is_runtime) {
        true => Vec::from_iter(Call::parse(line)),
        false => in_script(line),
    }
}

pub(crate) fn in_script(text: &str) -> Vec<Call> {
    let text = text.replace("\\\n", " ");
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([';', '&', '|'])).filter_map(Call::parse).collect()
}

pub(crate) fn is_runtime(program: &str) -> bool {
    ["docker", "docker-compose", "podman", "podman-compose", "nerdctl"].contains(&file_name(program))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

impl Call {
    fn parse(command: &str) -> Option<Call> {
        let is_prefix = |word: &String| {
            PREFIXES.contains(&file_name(word))
                || word.contains('=')
                || word.starts_with(|c: char| c == '-' || c.is_ascii_digit())
        };
        let mut words =
            command.split_whitespace().map(|word| word.replace(['"', '\''], "")).skip_while(is_prefix);
        let program = words.next().filter(|program| is_runtime(program))?;
        let mut before: Vec<String> = words.collect();
        let mut after = before.split_off(before.iter().position(|word| VERBS.contains(&word.as_str()))?);
        Some(Call {
            is_podman: file_name(&program).starts_with("podman"),
            is_compose: program.ends_with("compose") || before.iter().any(|word| word == "compose"),
            program,
            verb: after.remove(0),
            before,
            after,
        })
    }

    pub fn starts(&self) -> bool {
        ["run", "start", "up", "play"].contains(&self.verb.as_str()) && !self.ends()
    }

    pub fn runs(&self) -> bool {
        self.verb == "run"
    }

    /// The command line with another verb, and without the arguments of this one.
    pub(crate) fn with_verb(&self, verb: &str) -> String {
        format!("{} {verb}", [std::slice::from_ref(&self.program), &self.before].concat().join(" "))
    }

    pub fn creates(&self) -> bool {
        self.verb == "create"
    }

    pub fn ends(&self) -> bool {
        match self.verb.as_str() {
            "stop" | "kill" | "down" => true,
            "rm" if self.is_compose => self.has_flag('s', "--stop"),
            "rm" => self.has_flag('f', "--force"),
            "play" => self.after.iter().any(|word| word == "--down"),
            _ => false,
        }
    }

    /// Whether the container goes on after the call has returned.
    pub fn detaches(&self) -> bool {
        match self.verb.as_str() {
            "start" => !self.has_flag('a', "--attach"),
            "play" => true,
            _ => self.has_flag('d', "--detach"),
        }
    }

    /// Whether it can refer to the container of that name. It can if it names one only indirectly.
    pub(crate) fn may_mean(&self, name: &str) -> bool {
        let is_indirect = |word: &String| {
            word.contains(['$', '`'])
                || ["--cidfile", "--filter"].iter().any(|option| word.starts_with(option))
        };
        name.contains('$')
            || self.before.iter().any(|word| word == "pod")
            || self.has_flag('a', "--all")
            || self.after.iter().any(|word| word == name || is_indirect(word))
    }

    /// Whether Podman is told to leave the container in the caller's cgroup.
    pub(crate) fn stays_in_cgroup(&self) -> bool {
        self.is_podman && self.values(&["--cgroups"]).any(|mode| ["split", "disabled"].contains(&mode))
    }

    /// The values of one of the verb's options.
    pub fn values<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = &'a str> {
        values_in(&self.after, names)
    }

    /// The position of the image among the words of `run` or `create`. The container's own command follows it.
    fn image_at(&self) -> Option<usize> {
        let mut at = 0;
        while let Some(letters) = self.after.get(at)?.strip_prefix('-') {
            let word = &self.after[at];
            let is_switch = SWITCHES.split_whitespace().any(|switch| switch == word)
                || letters.chars().all(|letter| SWITCH_LETTERS.contains(letter));
            at += if is_switch || word.contains('=') { 1 } else { 2 };
        }
        (!self.is_compose && (self.runs() || self.creates())).then_some(at)
    }

    /// The image, if the call names it without a variable, and takes it from the runtime's usual storage.
    pub fn image(&self) -> Option<&str> {
        let is_usual =
            self.before.iter().all(|word| word == "container") && file_name(&self.program) != "nerdctl";
        Some(self.after[self.image_at()?].as_str()).filter(|image| is_usual && !image.contains(['$', '`']))
    }

    /// Like [`Call::values`], but only those that are sure to be no arguments of the container's command.
    pub(crate) fn own_values<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = &'a str> {
        values_in(&self.after[..self.image_at().unwrap_or(0)], names)
    }

    pub(crate) fn compose_files(&self) -> impl Iterator<Item = &str> {
        values_in(&self.before, &["-f", "--file"])
    }

    /// The words among which `podman kube play` has its files. Empty for any other call.
    pub(crate) fn pod_files(&self) -> impl Iterator<Item = &str> {
        let words = self.after.iter().map(String::as_str);
        words.filter(|word| self.verb == "play" && *word != "kube" && !word.starts_with('-'))
    }

    pub(crate) fn has_word(&self, word: &str) -> bool {
        self.after.iter().any(|it| it == word)
    }

    fn has_flag(&self, letter: char, long: &str) -> bool {
        self.after.iter().any(|word| match word.strip_prefix('-') {
            Some(letters) if !letters.starts_with('-') => !letters.contains('=') && letters.contains(letter),
            _ => word.trim_end_matches("=true") == long,
        })
    }
}

fn values_in<'a>(words: &'a [String], names: &'a [&str]) -> impl Iterator<Item = &'a str> {
    words.iter().enumerate().filter_map(|(index, word)| match word.split_once('=') {
        Some((name, value)) => names.contains(&name).then_some(value),
        None => words.get(index + 1).filter(|_| names.contains(&word.as_str())).map(String::as_str),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_found_only_in_the_place_of_a_program() {
        for (line, starts, ends) in [
            ("/usr/bin/docker run --rm -e A=b;c shop", 1, 0),
            ("/usr/bin/podman --log-level debug container start -a shop", 1, 0),
            ("/usr/bin/python3 /usr/bin/docker-compose -f a.yml up", 1, 0),
            ("/bin/sh -c docker rm -f shop; A=b exec docker run shop", 1, 1),
            ("docker compose down", 0, 1),
            ("podman play kube --down a.yml", 0, 1),
            ("docker rm shop", 0, 0),
            ("docker exec shop run", 0, 0),
            ("docker network rm -f shop", 0, 0),
            ("/usr/bin/runner --executor docker run", 0, 0),
            ("/usr/bin/dockerd start", 0, 0),
        ] {
            let count = |test: fn(&Call) -> bool| in_command(line).iter().filter(|call| test(call)).count();
            assert_eq!((count(Call::starts), count(Call::ends)), (starts, ends), "{line}");
        }
    }

    #[test]
    fn a_script_has_continued_lines_and_comments() {
        let calls =
            in_script("# docker stop a\necho docker stop a\ndocker run -itd \\\n  --name='a' -v b:/c a\n");
        let [call] = &calls[..] else { panic!("{calls:?}") };
        assert!(call.detaches());
        assert_eq!(Vec::from_iter(call.values(&["--name", "-v"])), ["a", "b:/c"]);
    }

    #[test]
    fn the_image_is_the_first_word_that_is_no_option() {
        for (line, image) in [
            ("podman run -itd --rm --name a --pull=never -e B=c shop serve -v /d", Some("shop")),
            ("docker container create -p 80:80 shop", Some("shop")),
            ("docker run $OPTIONS shop", None),
            ("podman --root /srv run shop", None),
            ("docker start shop", None),
            ("docker run --name", None),
        ] {
            let call = &in_command(line)[0];
            assert_eq!((call.image(), call.own_values(&["-v"]).count()), (image, 0), "{line}");
        }
    }

    #[test]
    fn no_call_both_starts_and_ends() {
        let pieces = ["docker ", "podman ", "play ", "--down ", "rm ", "-f", "=", " ", ";", "\\\n", "é", "-"];
        for text in crate::random_texts(&pieces) {
            assert!(in_command(&text).iter().all(|call| !(call.starts() && call.ends())), "{text}");
            let run = in_command(&format!("podman run {text}"));
            assert!(run.iter().filter_map(Call::image).all(|image| !image.starts_with('-')), "{text}");
        }
    }
}
