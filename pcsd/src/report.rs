//! Collects this host's diagnostic files for a period. They contain no keys, tokens or passwords: the CIB's secrets are
//! hidden both in the CIB and in the output of agents.

use crate::app::App;
use crate::auth::User;
use crate::host_info;
use rhapsody_api::core::Event;
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::files::{modified, names_in, tail};
use rhapsody_host::files;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

/// The most scheduler inputs in a report. The newest of the period are taken.
const INPUTS_MAX: usize = 200;

/// Hides an authkey that corosync.conf contains. It works on lines, because the file may not be parseable.
fn without_key(conf: String) -> String {
    let is_key =
        |word: &str| word.strip_prefix("key").is_some_and(|rest| rest.is_empty() || rest.starts_with(':'));
    let hidden = format!("    key: {}\n", secrets::HIDDEN);
    let holds_key = |line: &str| line.contains(':') && line.split([' ', '\t', '{']).any(is_key);
    conf.split_inclusive('\n').map(|line| if holds_key(line) { hidden.as_str() } else { line }).collect()
}

/// Returns the files by name. Those that cannot be read are missing, and `errors.txt` has the reasons.
pub async fn collect(app: &Arc<App>, period: RangeInclusive<u64>) -> BTreeMap<String, Vec<u8>> {
    let mut collected = BTreeMap::new();
    let mut errors = Vec::new();
    let mut put = |name: &str, text: Result<String, String>| match text {
        Ok(text) => {
            collected.insert(name.to_owned(), text.into_bytes());
        }
        Err(error) => errors.push(format!("{name}: {error}")),
    };
    put("sysinfo.txt", Ok(sysinfo(app)));
    put("corosync.conf", read_text(&app.paths.corosync_conf()).map(without_key));
    let running = app.engine().snapshot().await;
    let cib = match &running {
        Ok(snapshot) => Ok(snapshot.cib.to_string()),
        Err(_) => match app.engine().stored_cib() {
            Ok(Some(xml)) => Ok(xml),
            Ok(None) => Err("there is none on this node".to_owned()),
            Err(error) => Err(format!("{error:#}")),
        },
    };
    let worker_app = app.clone();
    let Ok(mut known_secrets) = tokio::task::spawn_blocking(move || secrets_of_host(&worker_app)).await
    else {
        // Return no files rather than ones with secrets in them.
        return BTreeMap::from([(
            "errors.txt".to_owned(),
            b"the secrets to redact could not be read".to_vec(),
        )]);
    };
    put("cib.xml", cib.map(|xml| without_secrets(&xml, &mut known_secrets)));
    put("running.txt", Ok(if running.is_ok() { "yes\n" } else { "no\n" }.to_owned()));
    if running.is_ok() {
        put(
            "status.txt",
            crate::status::text(app, &User::superuser(), true, false)
                .await
                .map_err(|error| error.to_string()),
        );
        let quorum = app.engine().quorum().await.map_err(|error| error.to_string());
        put("quorum.txt", quorum.map(|quorum| crate::status::quorum_text(&quorum)));
        let members = app.engine().members().await.map_err(|error| error.to_string());
        put("members.txt", members.map(|members| format!("{members:#?}\n")));
    }
    let (log_directories, transitions) =
        (app.engine().log_directories(), app.engine().transitions_directory());
    let files = tokio::task::spawn_blocking(move || {
        let mut files: BTreeMap<_, _> =
            log_directories.iter().flat_map(|directory| logs(directory, &period)).collect();
        let inputs = inputs(&transitions, &period, &mut known_secrets);
        for text in files.values_mut() {
            *text = scrub(std::mem::take(text), &known_secrets);
        }
        files.extend(inputs);
        (files, known_secrets)
    });
    match files.await {
        Ok((files, known_secrets)) => {
            for text in collected.values_mut() {
                *text = scrub(std::mem::take(text), &known_secrets);
            }
            collected.extend(files);
        }
        Err(_) => {
            collected.clear();
            errors.push("the logs could not be read".to_owned());
        }
    }
    if !errors.is_empty() {
        collected.insert("errors.txt".to_owned(), errors.join("\n").into_bytes());
    }
    collected
}

fn read_text(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| error.to_string())
}

fn sysinfo(app: &App) -> String {
    let uname = rustix::system::uname();
    let mut text = format!(
        "host: {}\nsystem: {} {} {}\nrhapsody-pcsd: {}\nversions: {}\nengine: {}\ntime: {}\n",
        app.host,
        uname.sysname().to_string_lossy(),
        uname.release().to_string_lossy(),
        uname.machine().to_string_lossy(),
        env!("CARGO_PKG_VERSION"),
        host_info::versions(),
        app.engine().capabilities().engine,
        rhapsody_cib::time::format_utc(rhapsody_host::unix_seconds() as i64),
    );
    for (name, path) in [("uptime", "/proc/uptime"), ("load", "/proc/loadavg")] {
        let value = std::fs::read_to_string(path).unwrap_or_default();
        text.push_str(&format!("{name}: {}\n", value.trim()));
    }
    text.push_str(&std::fs::read_to_string(rhapsody_host::system::OS_RELEASE).unwrap_or_default());
    text
}

/// Returns the CIB with its secrets hidden, and adds them to `known_secrets`.
fn without_secrets(xml: &str, known_secrets: &mut BTreeSet<String>) -> String {
    let Ok(mut cib) = Cib::parse(xml) else { return "the CIB cannot be read\n".to_owned() };
    known_secrets.extend(secrets::hide(&mut cib));
    cib.to_xml()
}

/// Collects the secrets of earlier configurations and the hosts' tokens, which no file may contain.
fn secrets_of_host(app: &App) -> BTreeSet<String> {
    let mut collected = BTreeSet::new();
    for checkpoint in app.engine().checkpoints().unwrap_or_default() {
        if let Ok(Some(xml)) = app.engine().checkpoint(checkpoint.number) {
            without_secrets(&xml, &mut collected);
        }
    }
    let known_hosts = app.known_hosts.load().map(|file| file.known_hosts).unwrap_or_default();
    collected.extend(known_hosts.into_values().map(|host| host.token));
    collected
}

/// Hides all occurrences of the secrets, both plain and escaped as in JSON.
fn scrub(bytes: Vec<u8>, secrets: &BTreeSet<String>) -> Vec<u8> {
    let quoted = secrets.iter().filter_map(|secret| serde_json::to_string(secret).ok());
    let quoted = quoted.map(|secret| secret.trim_matches('"').to_owned());
    let spellings = quoted.chain(secrets.iter().cloned()).collect();
    secrets::scrub(String::from_utf8_lossy(&bytes).into_owned(), &spellings).into_bytes()
}

/// Collects the journal's events in the period, and the end of each other log that was written since the period began.
fn logs(directory: &Path, period: &RangeInclusive<u64>) -> BTreeMap<String, Vec<u8>> {
    let mut collected = BTreeMap::new();
    for name in names_in(directory) {
        let path = directory.join(&name);
        if modified(&path).is_none_or(|modified| modified < *period.start()) {
            continue;
        }
        let Ok(bytes) = tail(&path) else { continue };
        let bytes = match name.starts_with("journal.jsonl") {
            true => events(&bytes, period),
            false => bytes,
        };
        collected.insert(name, bytes);
    }
    collected
}

fn events(bytes: &[u8], period: &RangeInclusive<u64>) -> Vec<u8> {
    let in_period = |line: &[u8]| {
        let mut event = serde_json::from_slice::<Event>(line).ok()?;
        period.contains(&(event.wall_ms / 1000)).then_some(())?;
        match crate::event_filter::mask_attribute(&mut event) {
            true => Some([serde_json::to_vec(&event).ok()?, vec![b'\n']].concat()),
            false => Some(line.to_vec()),
        }
    };
    bytes.split_inclusive(|byte| *byte == b'\n').filter_map(in_period).flatten().collect()
}

/// Collects the scheduler's inputs in the period, without secrets and compressed with bzip2 again.
fn inputs(
    directory: &Path,
    period: &RangeInclusive<u64>,
    known_secrets: &mut BTreeSet<String>,
) -> BTreeMap<String, Vec<u8>> {
    let mut names: Vec<(u64, String)> = names_in(directory)
        .into_iter()
        .filter(|name| name.ends_with(".bz2"))
        .filter_map(|name| Some((modified(&directory.join(&name)).filter(|at| period.contains(at))?, name)))
        .collect();
    names.sort();
    let surplus = names.len().saturating_sub(INPUTS_MAX);
    let mut packed = |name: &str| -> std::io::Result<Vec<u8>> {
        let file = std::fs::File::open(directory.join(name))?;
        let xml = std::io::read_to_string(bzip2::read::BzDecoder::new(file).take(files::FILE_BYTES_MAX))?;
        let mut packer = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        packer.write_all(without_secrets(&xml, known_secrets).as_bytes())?;
        packer.finish()
    };
    let names = names.into_iter().skip(surplus);
    names.filter_map(|(_, name)| Some((format!("transitions/{name}"), packed(&name).ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_in_corosync_conf_is_hidden() {
        let conf = "totem {\n\tkey: sixteen-characters\n\tkeyfile: /k\n}\n";
        assert_eq!(without_key(conf.to_owned()), "totem {\n    key: ****\n\tkeyfile: /k\n}\n");
    }

    #[test]
    fn secrets_are_redacted_in_cibs_and_logs() {
        let xml = r#"<cib epoch="1"><configuration><resources><primitive id="f"><instance_attributes id="i">
            <nvpair id="i-1" name="Passwd" value="se&quot;cret"/><nvpair id="i-2" name="ip" value="10.0.0.1"/>
            </instance_attributes></primitive></resources></configuration><status/></cib>"#;
        let mut known = BTreeSet::new();
        let shown = without_secrets(xml, &mut known);
        assert!(!shown.contains("cret") && shown.contains("name=\"Passwd\" value=\"****\""), "{shown}");
        assert!(shown.contains("10.0.0.1"));
        assert!(!without_secrets("secret", &mut known).contains("secret"));
        known.insert("a".to_owned());
        let log = br#"login with se"cret failed {"text":"se\"cret"} at all"#.to_vec();
        assert_eq!(scrub(log, &known), br#"login with **** failed {"text":"****"} at all"#);
    }

    #[test]
    fn only_the_requested_period_is_collected() {
        let line = |second: u64| {
            format!("{{\"number\":1,\"wall_ms\":{second}000,\"mono_ms\":0,\"code\":\"dc\",\"text\":\"t\"}}\n")
        };
        let bytes = [line(10), line(20), "half a li\n".to_owned(), line(30)].concat();
        assert_eq!(events(bytes.as_bytes(), &(15..=25)), line(20).as_bytes());
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        std::fs::write(directory.join("core.log"), "text\n").unwrap();
        std::fs::write(directory.join("journal.jsonl"), &bytes).unwrap();
        let now = rhapsody_host::unix_seconds();
        assert_eq!(logs(directory, &(now + 60..=now + 70)).len(), 0, "nothing was written then");
        assert_eq!(logs(directory, &(now - 60..=now + 1))["core.log"], b"text\n");
        std::fs::write(directory.join("pe-input-1.bz2"), "damaged").unwrap();
        assert!(inputs(directory, &(now - 60..=now + 1), &mut BTreeSet::new()).is_empty());
    }
}
