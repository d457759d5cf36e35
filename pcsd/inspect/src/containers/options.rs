//! Reads a container's restart policy and mounts from the options of a call, and its mounts from a Compose file.

use super::calls::Call;
use super::policies;
use crate::settings;
use std::collections::BTreeSet;

const SHORT_MOUNT: [&str; 2] = ["-v", "--volume"];

/// A path of the host or a named volume, as a container has it.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Mount {
    /// An absolute path, or the name of a volume.
    pub source: String,
    pub target: String,
    pub is_read_only: bool,
    /// It is declared as a volume, and so is an anonymous one if it has no source.
    pub has_volume_type: bool,
}

#[derive(Debug, Default, PartialEq)]
pub struct Options {
    pub restart_policy: Option<String>,
    pub mounts: Vec<Mount>,
    /// The paths at which the container writes to anonymous volumes.
    pub anonymous: BTreeSet<String>,
}

impl Options {
    /// Relative paths begin at `directory`.
    pub(crate) fn add_call(&mut self, call: &Call, directory: &str) {
        self.add_policy(
            call.values(&["--restart"]).last().filter(|it| policies::restarts(it)).map(str::to_owned),
        );
        let mounts =
            call.values(&SHORT_MOUNT).map(Mount::short).chain(call.values(&["--mount"]).map(Mount::long));
        mounts.for_each(|mount| self.add_mount(mount, directory));
        // `-v PATH` may also be an argument of the container's own command.
        let own =
            call.own_values(&SHORT_MOUNT).map(Mount::short).chain(call.values(&["--mount"]).map(Mount::long));
        self.anonymous.extend(own.filter_map(Mount::anonymous_path));
    }

    /// Goes by lines, and so also finds the settings that a service takes from an anchor.
    pub(crate) fn add_compose_file(&mut self, text: &str, directory: &str) {
        let mut mounts: Vec<Mount> = Vec::new();
        // The indentation of the `volumes` of a service, while its items are read.
        let mut list_at = None;
        for raw in text.lines() {
            let Some(line) = settings::lines(raw).next() else { continue };
            let (line, indent) = (line.replace(['"', '\''], ""), raw.len() - raw.trim_start().len());
            let item = line.strip_prefix("- ").map(str::trim);
            list_at = list_at.filter(|at| indent > *at || (indent == *at && item.is_some()));
            let entry = item.unwrap_or(&line);
            let pair = entry.split_once(": ").or(entry.strip_suffix(':').map(|name| (name, "")));
            match pair.map(|(name, value)| (name, value.trim())) {
                Some(("volumes", values)) if indent > 0 => {
                    list_at = Some(indent);
                    mounts.extend(values.split(['[', ',', ']']).map(|text| Mount::short(text.trim())));
                }
                Some((name, value)) if list_at.is_some() => {
                    mounts.extend(item.map(|_| Mount::default()));
                    mounts.last_mut().into_iter().for_each(|mount| mount.set(name, value));
                }
                None if list_at.is_some() => mounts.push(Mount::short(entry)),
                _ => {}
            }
        }
        self.anonymous.extend(mounts.iter().cloned().filter_map(Mount::anonymous_path));
        mounts.into_iter().for_each(|mount| self.add_mount(mount, directory));
    }

    pub(super) fn add_policy(&mut self, policy: Option<String>) {
        self.restart_policy = policy.or(self.restart_policy.take());
    }

    /// Leaves out a source that has a variable, whose value is not known.
    fn add_mount(&mut self, mut mount: Mount, directory: &str) {
        if mount.source.starts_with('.') {
            let relative = mount.source.strip_prefix("./").unwrap_or(&mount.source);
            mount.source = format!("{}/{relative}", directory.trim_end_matches('/'));
        }
        let is_known = !mount.source.is_empty() && !mount.source.contains(['$', '~', '`']);
        if is_known && mount.target.starts_with('/') && !self.mounts.contains(&mount) {
            self.mounts.push(mount);
        }
    }
}

/// The paths at which the call mounts something. `None` if a variable or another option may cover more of the image's
/// volumes.
pub(crate) fn covered_paths(call: &Call) -> Option<Vec<String>> {
    let is_open = call.values(&["--volumes-from"]).next().is_some()
        || call.values(&["--image-volume"]).any(|mode| !["bind", "anonymous"].contains(&mode))
        || call.values(&["-v", "--volume", "--mount", "--tmpfs"]).any(|text| text.contains(['$', '`']));
    let mounts =
        call.values(&SHORT_MOUNT).map(Mount::short).chain(call.values(&["--mount"]).map(Mount::long));
    let in_memory = call.values(&["--tmpfs"]).filter_map(|text| text.split(':').next()).map(str::to_owned);
    (!is_open).then(|| mounts.map(|mount| mount.target).chain(in_memory).collect())
}

impl Mount {
    /// Reads `SOURCE:TARGET[:OPTIONS]`, or a lone `TARGET`.
    fn short(text: &str) -> Mount {
        if !text.contains(':') {
            return Mount { target: text.to_owned(), has_volume_type: true, ..Mount::default() };
        }
        let mut parts = text.split(':');
        let mut next = || parts.next().unwrap_or_default().to_owned();
        let (source, target) = (next(), next());
        Mount {
            source,
            target,
            is_read_only: next().split(',').any(|option| option == "ro"),
            ..Mount::default()
        }
    }

    /// Reads `NAME=VALUE,...`.
    fn long(text: &str) -> Mount {
        let mut mount = Mount { has_volume_type: true, ..Mount::default() };
        for field in text.split(',') {
            let (name, value) = field.split_once('=').unwrap_or((field, "true"));
            mount.set(name, value);
        }
        mount
    }

    fn anonymous_path(self) -> Option<String> {
        let is_anonymous = self.has_volume_type && self.source.is_empty() && !self.is_read_only;
        Some(self.target).filter(|path| is_anonymous && path.starts_with('/') && !path.contains(['$', '`']))
    }

    fn set(&mut self, name: &str, value: &str) {
        match name {
            "source" | "src" => value.clone_into(&mut self.source),
            "target" | "dst" | "dest" | "destination" => value.clone_into(&mut self.target),
            "type" => self.has_volume_type = value == "volume",
            "read_only" | "readonly" | "ro" => self.is_read_only = value == "true",
            _ => {}
        }
    }

    pub(crate) fn is_volume(&self) -> bool {
        !self.source.starts_with('/')
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mounts(options: &Options) -> Vec<(&str, &str, bool)> {
        options.mounts.iter().map(|it| (it.source.as_str(), it.target.as_str(), it.is_read_only)).collect()
    }

    #[test]
    fn a_call_has_two_forms_of_mounts() {
        let line = "docker run --restart=no -v /a:/b:z,ro --volume=c:/d -v /anonymous -v $E:/f \
                    --mount type=bind,src=./g,dest=/h,readonly shop serve -v 3";
        let mut options = Options::default();
        options.add_call(&super::super::calls::in_command(line)[0], "/opt");
        assert_eq!(mounts(&options), [("/a", "/b", true), ("c", "/d", false), ("/opt/g", "/h", true)]);
        assert_eq!(options.restart_policy, None);
        assert_eq!(Vec::from_iter(options.anonymous), ["/anonymous"]);
    }

    #[test]
    fn only_a_volume_without_a_source_is_anonymous() {
        let line =
            "podman run --mount type=volume,dst=/a --mount type=tmpfs,dst=/b --tmpfs /c:size=1m shop -v /d";
        let (mut options, call) = (Options::default(), &super::super::calls::in_command(line)[0]);
        options.add_call(call, "/");
        options.add_compose_file(" volumes:\n - /e\n - type: tmpfs\n   target: /f\n - g:/h\n", "/");
        assert_eq!(Vec::from_iter(options.anonymous), ["/a", "/e"]);
        assert!(covered_paths(call).unwrap().contains(&"/c".to_owned()));
        assert_eq!(covered_paths(&super::super::calls::in_command("podman run -v $DATA shop")[0]), None);
    }

    #[test]
    fn a_compose_file_has_three_forms_of_mounts() {
        let text = "
services:
  web:
    volumes:
    - ./site:/site:ro
    - type: volume
      source: db
      target: /db
    ports:
    - /not:/one
  other:
    volumes: [\"/a:/b\"]
volumes:
  db:
";
        let mut options = Options::default();
        options.add_compose_file(text, "/opt");
        assert_eq!(
            mounts(&options),
            [("/opt/site", "/site", true), ("db", "/db", false), ("/a", "/b", false)]
        );
    }

    #[test]
    fn any_text_gives_only_complete_mounts() {
        let pieces = ["\n volumes:", "\n  - ", "\n", " ", ":", "/a", ".", "é", "source: ", "[", "\u{a0}"];
        for text in crate::random_texts(&pieces) {
            let mut options = Options::default();
            options.add_compose_file(&text, "/");
            assert!(
                options.mounts.iter().all(|it| !it.source.is_empty() && it.target.starts_with('/')),
                "{text}"
            );
        }
    }
}
