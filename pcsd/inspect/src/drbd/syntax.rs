//! The syntax of DRBD's configuration: statements of words, each ended by `;` or by a block. No error quotes the text,
//! because it has secrets.

/// DRBD's own sections are nested at most five deep.
const DEPTH_MAX: usize = 16;

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Statement {
    /// The first is the keyword.
    pub words: Vec<String>,
    pub block: Option<Vec<Statement>>,
}

impl Statement {
    pub fn keyword(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    pub fn arguments(&self) -> &[String] {
        self.words.get(1..).unwrap_or_default()
    }

    pub fn children(&self) -> &[Statement] {
        self.block.as_deref().unwrap_or_default()
    }

    /// The blocks with this keyword, one level down.
    pub fn sections<'a>(&'a self, keyword: &'a str) -> impl Iterator<Item = &'a Statement> {
        self.children().iter().filter(move |child| child.block.is_some() && child.keyword() == keyword)
    }

    /// The arguments of the statement with this keyword that has no block, one level down.
    pub fn setting(&self, keyword: &str) -> Option<&[String]> {
        let found = self.children().iter().rfind(|child| child.block.is_none() && child.keyword() == keyword);
        found.map(Statement::arguments)
    }

    /// The value of an option in a section such as `net`.
    pub fn option(&self, section: &str, name: &str) -> Option<String> {
        self.sections(section).filter_map(|section| section.setting(name)).last().map(|words| words.join(" "))
    }

    pub fn descendants(&self) -> Vec<&Statement> {
        self.children().iter().flat_map(|child| [child].into_iter().chain(child.descendants())).collect()
    }
}

#[derive(Debug, PartialEq)]
pub enum Token {
    Word(String),
    /// One of `{`, `}` and `;`, or a `"` that is not closed.
    Sign(char),
}

pub fn tokens(text: &str) -> Vec<Token> {
    let (mut tokens, mut rest) = (Vec::new(), text.chars().peekable());
    while let Some(first) = rest.next() {
        match first {
            '#' => while rest.next_if(|next| !matches!(next, '\n' | '\r')).is_some() {},
            '{' | '}' | ';' => tokens.push(Token::Sign(first)),
            '"' => {
                let mut word = String::new();
                while let Some(next) = rest.next_if(|next| *next != '"') {
                    word.extend(if next == '\\' { rest.next() } else { Some(next) });
                }
                tokens.push(if rest.next().is_some() { Token::Word(word) } else { Token::Sign('"') });
            }
            _ if first.is_whitespace() => {}
            _ => {
                let mut word = String::from(first);
                while let Some(next) = rest.next_if(|next| !next.is_whitespace() && !"{};\"".contains(*next))
                {
                    word.push(next);
                }
                tokens.push(Token::Word(word));
            }
        }
    }
    tokens
}

/// Returns a statement whose block is the whole text. An error completes a sentence about the text.
pub fn parse(text: &str) -> Result<Statement, &'static str> {
    let (mut outer, mut words) = (Vec::new(), Vec::new());
    let mut block: Vec<Statement> = Vec::new();
    for token in tokens(text) {
        match token {
            Token::Word(word) => words.push(word),
            Token::Sign(';') if words.is_empty() => {}
            Token::Sign(';') => block.push(Statement { words: std::mem::take(&mut words), block: None }),
            Token::Sign('{') if outer.len() == DEPTH_MAX => return Err("is nested too deeply"),
            Token::Sign('{') if words.is_empty() => return Err("has a section without a name"),
            Token::Sign('{') => outer.push((std::mem::take(&mut words), std::mem::take(&mut block))),
            Token::Sign('}') if !words.is_empty() => return Err("lacks a semicolon"),
            Token::Sign('}') => {
                let (words, parent) = outer.pop().ok_or("closes a section that is not open")?;
                let closed = std::mem::replace(&mut block, parent);
                block.push(Statement { words, block: Some(closed) });
            }
            Token::Sign(_) => return Err("has a quotation mark that is not closed"),
        }
    }
    if outer.is_empty() && words.is_empty() {
        Ok(Statement { words, block: Some(block) })
    } else {
        Err("is cut short")
    }
}
