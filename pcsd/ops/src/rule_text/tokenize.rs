//! Splits the text of a rule into words and parentheses.

use super::ParseError;
use std::iter::{Enumerate, Peekable};
use std::str::Chars;

/// A word without its quotes, or a parenthesis.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Token {
    pub text: String,
    /// The column of the first character, counted from 1.
    pub column: usize,
    /// The word begins with a quote, so it is neither a keyword nor a parenthesis.
    pub quoted: bool,
}

/// The remaining characters, each with its index.
type Input<'a> = Peekable<Enumerate<Chars<'a>>>;

/// Splits the text, and fails as soon as it has more than `tokens_max` tokens.
pub(super) fn tokenize(text: &str, tokens_max: usize) -> Result<Vec<Token>, ParseError> {
    let mut tokens = Vec::new();
    let mut input = text.chars().enumerate().peekable();
    while let Some(&(index, first)) = input.peek() {
        if first.is_whitespace() {
            input.next();
            continue;
        }
        let column = index + 1;
        let quoted = is_quote(first);
        let text = if quoted {
            read_quoted_word(&mut input).ok_or(ParseError::Syntax { column })?
        } else if is_parenthesis(first) {
            input.next();
            first.to_string()
        } else {
            read_bare_word(&mut input)
        };
        tokens.push(Token { text, column, quoted });
        if tokens.len() > tokens_max {
            return Err(ParseError::TooLarge { limit: tokens_max, unit: "words" });
        }
    }
    Ok(tokens)
}

/// Reads adjacent quoted parts as one word, as a shell does, so that a value may have both kinds of quote. `None` if a
/// quote is not closed.
fn read_quoted_word(input: &mut Input<'_>) -> Option<String> {
    let mut word = String::new();
    while let Some(quote) = read_opening_quote(input) {
        if !read_to_closing_quote(input, quote, &mut word) {
            return None;
        }
    }
    Some(word)
}

/// Reads up to the next white space or parenthesis. In `name="a b"`, the quoted part belongs to the word, and it takes
/// the rest of the text if it is not closed.
fn read_bare_word(input: &mut Input<'_>) -> String {
    let mut word = String::new();
    while let Some((_, c)) = input.next_if(|&(_, c)| !c.is_whitespace() && !is_parenthesis(c)) {
        word.push(c);
        if c == '='
            && let Some(quote) = read_opening_quote(input)
        {
            read_to_closing_quote(input, quote, &mut word);
        }
    }
    word
}

/// Consumes the next character if it is a quote.
fn read_opening_quote(input: &mut Input<'_>) -> Option<char> {
    input.next_if(|&(_, c)| is_quote(c)).map(|(_, quote)| quote)
}

/// Appends the characters before the next `quote` to `word`. Returns false if the text ends without that quote.
fn read_to_closing_quote(input: &mut Input<'_>, quote: char, word: &mut String) -> bool {
    for (_, c) in input {
        if c == quote {
            return true;
        }
        word.push(c);
    }
    false
}

fn is_quote(c: char) -> bool {
    matches!(c, '"' | '\'')
}

fn is_parenthesis(c: char) -> bool {
    matches!(c, '(' | ')')
}
