//! The help texts as they are written, in `cli/help/NOUN.txt`.
//!
//! The first line of a file says what the noun is for. `## WORDS` begins the entry of a command, with
//! the words of its table row. In an entry, a line is one of:
//!
//! | line | meaning |
//! |---|---|
//! | `: TEXT` | the synopsis, without options |
//! | `<argument>: TEXT`, `--option: TEXT` | its description; before the first entry, for all entries |
//! | `* TERM: TEXT` | any other term to describe |
//! | `$ `, `& `, `> `, `% ` | an example: tests run it on a CIB file, on a corosync.conf, as it is, or not at all |
//! | `= WORDS`, `= /NOUN WORDS` | this command is another name for that one |
//! | anything else | a paragraph; the first is the one-sentence summary |

use std::sync::OnceLock;

macro_rules! files {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../../help/", $name, ".txt")))),*] };
}

const FILES: &[(&str, &str)] = files!(
    "acl" "alert" "apply" "batch" "booth" "cib" "client" "cluster" "common" "config" "constraint" "dr" "explain"
    "host" "log" "node" "others" "pcsd" "permission" "plan" "programs" "property" "qdevice" "quorum" "resource"
    "status" "stonith" "tag" "token"
);

/// A term and its description.
pub type Term = (&'static str, &'static str);

#[derive(Debug, Default)]
pub struct File {
    pub about: &'static str,
    pub terms: Vec<Term>,
    pub entries: Vec<Entry>,
}

#[derive(Debug, Default, Clone)]
pub struct Entry {
    pub words: &'static str,
    pub same_as: Option<&'static str>,
    pub synopsis: &'static str,
    pub paragraphs: Vec<&'static str>,
    pub terms: Vec<Term>,
    pub other_terms: Vec<Term>,
    pub examples: Vec<&'static str>,
}

impl File {
    /// Returns the parsed help file. An unknown name gives an empty one, and a test checks that every command has help.
    pub fn of(name: &str) -> &'static File {
        static PARSED: [OnceLock<File>; FILES.len() + 1] = [const { OnceLock::new() }; FILES.len() + 1];
        let at = FILES.iter().position(|(known, _)| *known == name).unwrap_or(FILES.len());
        PARSED[at].get_or_init(|| File::parse(FILES.get(at).map_or("", |(_, text)| text)))
    }

    fn parse(text: &'static str) -> File {
        let mut lines = text.lines().filter(|line| !line.is_empty());
        let mut file = File { about: lines.next().unwrap_or_default(), ..File::default() };
        for line in lines {
            if let Some(words) = line.strip_prefix("##") {
                file.entries.push(Entry { words: words.trim(), ..Entry::default() });
            } else if let Some(entry) = file.entries.last_mut() {
                entry.read(line);
            } else {
                file.terms.extend(line.split_once(": "));
            }
        }
        file
    }

    pub fn entry(&self, words: &str) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.words == words)
    }
}

impl Entry {
    fn read(&mut self, line: &'static str) {
        match line.split_once(' ') {
            Some((":", synopsis)) => self.synopsis = synopsis,
            Some(("=", words)) => self.same_as = Some(words),
            Some(("$" | "&" | ">" | "%", example)) => self.examples.push(example),
            Some(("*", term)) => self.other_terms.extend(term.split_once(": ")),
            _ if line.starts_with(['<', '-']) => self.terms.extend(line.split_once(": ")),
            _ => self.paragraphs.push(line),
        }
    }
}
