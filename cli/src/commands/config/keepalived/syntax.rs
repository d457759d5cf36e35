//! The syntax of keepalived.conf(5): lines of words, blocks in braces, comments, quotes and includes.

use std::path::{Path, PathBuf};

/// The maximum nesting of blocks, and of includes.
const DEPTH_MAX: usize = 16;
const FILES_MAX: usize = 1000;
const INCLUDES: [&str; 6] = ["include", "includer", "includem", "includew", "includeb", "includea"];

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
    Words(Vec<String>),
    Open,
    Close,
}

/// Takes the including file and a pattern, and returns the files that match with their texts.
pub type Include<'a> = &'a dyn Fn(&Path, &str) -> Result<Vec<(PathBuf, String)>, String>;

struct Reader<'a> {
    include: Include<'a>,
    files: usize,
    /// The items of each open block, the outermost first. The last item of each owns the next block.
    open: Vec<Vec<Item>>,
}

pub fn parse(path: &Path, text: &str, include: Include<'_>) -> Result<Vec<Item>, String> {
    let mut reader = Reader { include, files: 0, open: vec![Vec::new()] };
    reader.file(path, text, 0)?;
    let items = reader.open.pop().unwrap_or_default();
    match reader.open.last().and_then(|outer| outer.last()) {
        Some(owner) => Err(format!("{}: the block of '{}' is not closed", owner.location, owner.keyword)),
        None => Ok(items),
    }
}

impl Reader<'_> {
    fn file(&mut self, path: &Path, text: &str, depth: usize) -> Result<(), String> {
        self.files += 1;
        if depth > DEPTH_MAX || self.files > FILES_MAX {
            return Err(format!("{}: too many includes; does a file include itself?", path.display()));
        }
        for (index, line) in text.lines().enumerate() {
            let location = format!("{}:{}", path.display(), index + 1);
            let at = |problem: &str| format!("{location}: {problem}");
            let tokens = tokens(line).ok_or_else(|| at("a quote is not closed"))?;
            let has_braces = tokens.contains(&Token::Open);
            for token in tokens {
                match token {
                    Token::Words(words) if INCLUDES.contains(&words[0].as_str()) => {
                        let ([_, pattern], false) = (&words[..], has_braces) else {
                            return Err(at("an include must have one file or pattern, without braces"));
                        };
                        for (path, text) in (self.include)(path, pattern).map_err(|problem| at(&problem))? {
                            self.file(&path, &text, depth + 1)?;
                        }
                    }
                    token => self.add(token, &location).map_err(at)?,
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, token: Token, location: &str) -> Result<(), &'static str> {
        let innermost = self.open.len() - 1;
        match token {
            Token::Words(mut values) => {
                let keyword = values.remove(0);
                self.open[innermost].push(Item {
                    keyword,
                    values,
                    block: Vec::new(),
                    location: location.to_owned(),
                });
            }
            Token::Open if self.open[innermost].is_empty() => return Err("'{' follows no keyword"),
            Token::Open if innermost >= DEPTH_MAX => return Err("the blocks are nested too deeply"),
            Token::Open => self.open.push(Vec::new()),
            Token::Close if innermost == 0 => return Err("'}' closes no block"),
            Token::Close => {
                let block = self.open.remove(innermost);
                if let Some(owner) = self.open[innermost - 1].last_mut() {
                    owner.block.extend(block);
                }
            }
        }
        Ok(())
    }
}

/// Splits a line into tokens. Returns `None` if a quote is not closed.
fn tokens(line: &str) -> Option<Vec<Token>> {
    let (mut tokens, mut words, mut word) = (Vec::new(), Vec::new(), None::<String>);
    let mut chars = line.chars();
    loop {
        let next = chars.next().filter(|c| !matches!(c, '#' | '!'));
        match next {
            Some(quote @ ('"' | '\'')) => quoted(&mut chars, quote, word.get_or_insert_default())?,
            Some(c) if c.is_whitespace() => words.extend(word.take()),
            Some('{' | '}') | None => {
                words.extend(word.take());
                tokens.extend((!words.is_empty()).then(|| Token::Words(std::mem::take(&mut words))));
                let Some(brace) = next else { return Some(tokens) };
                tokens.push(if brace == '{' { Token::Open } else { Token::Close });
            }
            Some(c) => word.get_or_insert_default().push(c),
        }
    }
}

fn quoted(chars: &mut std::str::Chars<'_>, quote: char, word: &mut String) -> Option<()> {
    loop {
        match chars.next()? {
            c if c == quote => return Some(()),
            '\\' => word.push(chars.next()?),
            c => word.push(c),
        }
    }
}
