//! The syntax of keepalived.conf(5): lines of words, blocks in braces, comments, quotes and includes.

use super::templates::variables;
use std::path::{Path, PathBuf};
use std::str::Chars;

/// The maximum nesting of blocks, and of includes.
const DEPTH_MAX: usize = 16;
/// The maximum number of files that one configuration reads.
const FILES_MAX: usize = 1000;
/// `include` and its variants, which are all treated alike.
const INCLUDES: [&str; 6] = ["include", "includer", "includem", "includew", "includeb", "includea"];

/// A file with its content.
pub struct Source {
    pub path: PathBuf,
    pub text: String,
}

/// A line, with the block that follows it.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    pub keyword: String,
    pub values: Vec<String>,
    pub block: Vec<Item>,
    /// `FILE:LINE`
    pub location: String,
}

#[derive(PartialEq)]
enum Token {
    /// The words up to the next brace or the end of the line. There is at least one.
    Words(Vec<String>),
    Open,
    Close,
}

/// Takes the including file and a pattern, and returns the files that match.
pub type Include<'a> = &'a dyn Fn(&Path, &str) -> Result<Vec<Source>, String>;

struct Reader<'a> {
    include: Include<'a>,
    files_read: usize,
    /// The items of each open block, the outermost first. The last item of each owns the next block.
    open_blocks: Vec<Vec<Item>>,
}

/// Returns the top-level items of a file. Included files are inserted in place.
pub fn parse(source: &Source, include: Include<'_>) -> Result<Vec<Item>, String> {
    let mut reader = Reader { include, files_read: 0, open_blocks: vec![Vec::new()] };
    reader.read_file(source, 0)?;
    let items = reader.open_blocks.pop().unwrap_or_default();
    match reader.open_blocks.last().and_then(|outer| outer.last()) {
        Some(owner) => Err(format!("{}: the block of '{}' is not closed", owner.location, owner.keyword)),
        None => Ok(items),
    }
}

impl Reader<'_> {
    /// `depth` is the number of includes that have led to this file.
    fn read_file(&mut self, source: &Source, depth: usize) -> Result<(), String> {
        let path = source.path.as_path();
        self.files_read += 1;
        if depth > DEPTH_MAX || self.files_read > FILES_MAX {
            return Err(format!("{}: too many includes; does a file include itself?", path.display()));
        }
        let mut lines = source.text.lines().enumerate();
        while let Some((index, line)) = lines.next() {
            let location = format!("{}:{}", path.display(), index + 1);
            let located = |problem: &str| format!("{location}: {problem}");
            if let Some(name) = defined_variable(line) {
                // The value may be any text, and go on over further lines.
                std::iter::once(line)
                    .chain(lines.by_ref().map(|(_, line)| line))
                    .find(|line| !line.trim_end().ends_with('\\'));
                self.add_token(Token::Words(vec![format!("${name}=")]), &location).map_err(located)?;
                continue;
            }
            let tokens = tokenize(line).ok_or_else(|| located("a quote is not closed"))?;
            let has_braces = tokens.contains(&Token::Open);
            for token in tokens {
                match token {
                    Token::Words(words) if INCLUDES.contains(&words[0].as_str()) => {
                        if words.len() != 2 || has_braces {
                            return Err(located("an include must have one file or pattern, without braces"));
                        }
                        if let Some(name) = variables(&words[1]).next() {
                            return Err(located(&format!(
                                "the variable ${name} is not expanded in an include"
                            )));
                        }
                        for included in
                            (self.include)(path, &words[1]).map_err(|problem| located(&problem))?
                        {
                            self.read_file(&included, depth + 1)?;
                        }
                    }
                    token => self.add_token(token, &location).map_err(located)?,
                }
            }
        }
        Ok(())
    }

    fn add_token(&mut self, token: Token, location: &str) -> Result<(), &'static str> {
        let innermost = self.open_blocks.len() - 1;
        match token {
            Token::Words(mut values) => {
                let keyword = values.remove(0);
                let item = Item { keyword, values, block: Vec::new(), location: location.to_owned() };
                self.open_blocks[innermost].push(item);
            }
            Token::Open if self.open_blocks[innermost].is_empty() => return Err("'{' follows no keyword"),
            Token::Open if innermost >= DEPTH_MAX => return Err("the blocks are nested too deeply"),
            Token::Open => self.open_blocks.push(Vec::new()),
            Token::Close if innermost == 0 => return Err("'}' closes no block"),
            Token::Close => {
                let block = self.open_blocks.remove(innermost);
                if let Some(owner) = self.open_blocks[innermost - 1].last_mut() {
                    owner.block.extend(block);
                }
            }
        }
        Ok(())
    }
}

pub fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// The name in a line `[@CONDITION] $NAME=VALUE`.
pub fn defined_variable(line: &str) -> Option<&str> {
    let word = line.split_whitespace().find(|word| !word.starts_with('@'))?;
    let (name, _) = word.strip_prefix('$')?.split_once('=')?;
    (!name.is_empty() && name.chars().all(is_name_character)).then_some(name)
}

/// Splits a line into tokens. `#` and `!` begin a comment. Returns `None` if a quote is not closed.
fn tokenize(line: &str) -> Option<Vec<Token>> {
    let mut tokens = Vec::new();
    // The current word is `Some` even while it is empty, because `""` is a word.
    let mut word: Option<String> = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match c {
            '#' | '!' => break,
            '"' | '\'' => read_quoted(&mut chars, c, word.get_or_insert_default())?,
            // The braces of `${NAME}` are no block.
            '$' if chars.as_str().starts_with('{') && chars.as_str().contains('}') => {
                let name: String = chars.by_ref().take_while(|c| *c != '}').collect();
                word.get_or_insert_default().push_str(&format!("${name}}}"));
            }
            '{' | '}' => {
                end_word(&mut word, &mut tokens);
                tokens.push(if c == '{' { Token::Open } else { Token::Close });
            }
            _ if c.is_whitespace() => end_word(&mut word, &mut tokens),
            _ => word.get_or_insert_default().push(c),
        }
    }
    end_word(&mut word, &mut tokens);
    Some(tokens)
}

/// Moves the current word, if there is one, to the end of `tokens`.
fn end_word(word: &mut Option<String>, tokens: &mut Vec<Token>) {
    let Some(word) = word.take() else { return };
    match tokens.last_mut() {
        Some(Token::Words(words)) => words.push(word),
        _ => tokens.push(Token::Words(vec![word])),
    }
}

/// Appends the text up to the closing `quote` to `word`. Returns `None` if the line ends first.
fn read_quoted(chars: &mut Chars<'_>, quote: char, word: &mut String) -> Option<()> {
    loop {
        match chars.next()? {
            c if c == quote => return Some(()),
            '\\' => word.push(chars.next()?),
            c => word.push(c),
        }
    }
}
