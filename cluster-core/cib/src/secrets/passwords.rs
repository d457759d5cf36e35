//! Finds passwords by their form: in addresses, connection strings, lists of options, commands, headers, JSON, SQL
//! and rules.

use super::detect::{KEY_BYTES_MIN, is_secret, is_secret_as_a_whole};
use super::{HIDDEN, is_placeholder};
use std::ops::Range;

/// The rest of the header is secret.
const HEADERS: [&str; 3] = ["authorization", "cookie", "set-cookie"];
/// The next word is secret, also without a colon or quotes.
const KEYWORDS: [&str; 4] = ["bearer", "requirepass", "masterauth", "primaryauth"];
const QUOTES: [char; 2] = ['"', '\''];
/// One of these stands between the options of a list.
const SEPARATORS: [char; 4] = [',', ' ', ';', '&'];

/// Options whose value is a password, each with a word by which the text shows that. Other programs have them too.
const OPTIONS: [(&str, &str); 6] = [
    ("-a", "redis-cli"),
    ("-a", "valkey-cli"),
    ("-p", "sshpass"),
    ("-p", "mongo"),
    ("-P", "ipmitool"),
    ("-w", "ldapsearch"),
];

/// The programs of Oracle that take `USER/PASSWORD@DATABASE`. Elsewhere, that form is an image, a snapshot or a principal.
const ORACLE_CLIENTS: [&str; 6] = ["sqlplus", "sqlldr", "rman", "dgmgrl", "expdp", "impdp"];
/// The options of Net-SNMP's clients for the community and for the two passphrases.
const SNMP_OPTIONS: [&str; 3] = ["-c", "-A", "-X"];

/// In the query of an address, these names have a secret if their value is long enough for a key.
const QUERY_KEYS: [&str; 4] = ["key", "auth", "code", "jwt"];
/// A user name of this length is taken for a token if it has a digit. A web address needs only [`KEY_BYTES_MIN`].
const TOKEN_BYTES_MIN: usize = 24;

/// In `NAME:A@B`, these names are no users.
const NO_LOGINS: [&str; 5] = ["systemd", "service", "mailto", "sip", "xmpp"];

/// The kind of text that is searched. A wrong guess costs more in a value than in a line of log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Text {
    /// A node attribute that the cluster writes, and parses again.
    Record,
    /// The value of an option.
    Value,
    /// A line of log.
    Line,
}

/// The ranges of the passwords in `text`. None is empty, and they may overlap.
pub(super) fn find(text: &str, kind: Text) -> Vec<Range<usize>> {
    // Most values are a single plain word.
    if !text.contains(['=', ':', ' ']) && !text.starts_with("-p") {
        return Vec::new();
    }
    let addresses = text.match_indices("://").map(|(at, _)| [in_address(text, at), as_user(text, at)]);
    let mut found = Vec::from_iter(addresses.flatten().flatten());
    found.extend(in_options(text, kind));
    if kind != Text::Record {
        found.extend(in_words(text, kind));
        found.extend(after_programs(text));
        found.extend(after_names(text, kind));
        found.extend(in_comparisons(text));
    }
    found.retain(|range| !range.is_empty());
    found
}

/// What stands before the `@` in the address whose `://` is at this index.
fn login_of_address(text: &str, at: usize) -> Option<Range<usize>> {
    let start = at + "://".len();
    let authority = text[start..].split(['/', '?', '#', ' ']).next().unwrap_or_default();
    Some(start..start + authority.rfind('@')?)
}

/// The password in `https://user:password@host/path`, whose `://` is at this index.
fn in_address(text: &str, at: usize) -> Option<Range<usize>> {
    let Range { start, end } = login_of_address(text, at)?;
    Some(start + text[start..end].find(':')? + 1..end)
}

/// The token in `https://token@host/path`, whose `://` is at this index. Some services want a dummy password after it.
fn as_user(text: &str, at: usize) -> Option<Range<usize>> {
    let login = login_of_address(text, at)?;
    let (user, password) = text[login.clone()].split_once(':').unwrap_or((&text[login.clone()], ""));
    let bytes_min = if is_web(&text[..at]) { KEY_BYTES_MIN } else { TOKEN_BYTES_MIN };
    let is_token = user.len() >= bytes_min && user.contains(|c: char| c.is_ascii_digit());
    let is_alone = password.len() <= 1 || password == "x-oauth-basic";
    ((is_token && is_alone) || is_placeholder(user)).then_some(login.start..login.start + user.len())
}

/// Whether the text ends with the scheme of a web address.
fn is_web(text: &str) -> bool {
    let scheme = text.rsplit(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    ["http", "https"].iter().any(|web| scheme.eq_ignore_ascii_case(web))
}

/// The index of the password in Samba's `user%password`. One letter after the sign is a specifier, as in `app-%i`.
pub(super) fn after_user(login: &str) -> Option<usize> {
    let is_in_name = |c: char| c.is_alphanumeric() || "_-.@/\\$".contains(c);
    let (user, rest) = login.split_at(login.find(|c| !is_in_name(c))?);
    let password = rest.strip_prefix('%')?.split(SEPARATORS).next()?;
    (!user.is_empty() && password.len() > 1).then_some(user.len() + 1)
}

pub(super) fn is_user(name: &str) -> bool {
    ["user", "username"].iter().any(|user| name.eq_ignore_ascii_case(user))
}

/// Whether this parameter of an address's query signs it or has a key. `rest` begins with its value.
fn is_secret_in_query(name: &str, rest: &str) -> bool {
    let (name, value) = (name.to_ascii_lowercase(), rest.split(['&', ' ', '"', '\'']).next().unwrap_or(rest));
    let is_key = (value.len() >= KEY_BYTES_MIN && !value.contains('/')) || is_placeholder(value);
    name == "sig" || name.ends_with("signature") || (is_key && QUERY_KEYS.contains(&name.as_str()))
}

/// The secrets in `user=joe,password=x` or `host=db password='x y'`, and all from the first to the last.
fn in_options(text: &str, kind: Text) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for (shortest, longest) in text.match_indices('=').filter_map(|(at, _)| secret_option_at(text, at)) {
        found.push(shortest);
        found.extend((kind != Text::Record).then_some(longest));
    }
    found.retain(|range| !range.is_empty());
    let all = found.iter().cloned().reduce(|first, next| first.start..first.end.max(next.end));
    found.extend(all);
    found
}

/// The value behind the `=` at this index, if the name before it is a secret's. A password may have a separator, so
/// this returns both the shortest and the longest reading.
fn secret_option_at(text: &str, equals_sign: usize) -> Option<(Range<usize>, Range<usize>)> {
    let before = text[..equals_sign].trim_end_matches(' ');
    let name = before.rsplit(|c: char| !(c.is_alphanumeric() || c == '_' || c == '-')).next()?;
    let lead = before[..before.len() - name.len()].chars().next_back();
    let rest = &text[equals_sign + 1..];
    // PostgreSQL allows blanks around the sign.
    let mut rest = if before.len() < equals_sign { rest.trim_start_matches(' ') } else { rest };
    // In a query, a `%` begins an escape.
    let is_in_query = matches!(lead, Some('?' | '&'));
    if !is_in_query && is_user(name.trim_start_matches('-')) {
        rest = &rest[after_user(rest)?..];
    } else if !(is_secret(name) || (is_in_query && is_secret_in_query(name, rest))) {
        return None;
    }
    let start = text.len() - rest.len();
    let up_to = |length: Option<usize>| start..start + length.unwrap_or(rest.len());
    let length = match rest.chars().next()? {
        // Both quotes belong to the value.
        quote @ ('\'' | '"') => closing_quote(&rest[1..], quote).map(|inner_length| inner_length + 2),
        '{' => rest.find('}').map(|at| at + 1),
        _ if rest.split(' ').next() == Some(HIDDEN) => Some(HIDDEN.len()),
        // Between the semicolons of a connection string, a value may have blanks.
        _ if lead == Some(';') => rest.find(';'),
        _ => {
            let quoted = lead.filter(|it| QUOTES.contains(it)).and_then(|quote| closing_quote(rest, quote));
            let shortest = rest.find(SEPARATORS).into_iter().chain(quoted).min();
            return Some((up_to(shortest), up_to(quoted.or_else(|| next_option(rest, lead)))));
        }
    };
    Some((up_to(length), up_to(length)))
}

/// The index of the first such quote that is neither escaped nor in the middle of a word.
fn closing_quote(text: &str, quote: char) -> Option<usize> {
    let closes = |at: &usize| {
        let backslashes = at - text[..*at].trim_end_matches('\\').len();
        backslashes.is_multiple_of(2) && !text[at + 1..].starts_with(char::is_alphanumeric)
    };
    text.match_indices(quote).map(|(at, _)| at).find(closes)
}

/// The index of the first separator that cannot be part of the value. `lead` is the character before the option.
fn next_option(value: &str, lead: Option<char>) -> Option<usize> {
    let of_list = if lead == Some('?') { Some('&') } else { lead };
    let ends_value = |&(at, c): &(usize, char)| {
        let next = value[at + 1..].split(SEPARATORS).next().unwrap_or_default();
        c == ' ' || Some(c) == of_list || next.is_empty() || next.contains('=')
    };
    value.char_indices().filter(|(_, c)| SEPARATORS.contains(c)).find(ends_value).map(|(at, _)| at)
}

/// What a text says about the meaning of its short options.
struct Programs {
    /// The options that are followed by a password.
    password_options: Vec<&'static str>,
    /// Any `-pWORD` has a password.
    is_database_client: bool,
    /// `-u A:B` has a password. To a container's runtime, that is a user and a group.
    is_web_client: bool,
}

/// The passwords among the words of a command, and in connection strings.
fn in_words(text: &str, kind: Text) -> Vec<Range<usize>> {
    let programs = Programs {
        password_options: OPTIONS.iter().filter(|it| text.contains(it.1)).map(|it| it.0).collect(),
        is_database_client: text.starts_with("-u")
            || ["mysql", "maria", " -u"].iter().any(|word| text.contains(word)),
        is_web_client: kind == Text::Line || ["curl", "etcdctl"].iter().any(|word| text.contains(word)),
    };
    let (mut found, mut previous) = (Vec::new(), "");
    for (offset, word) in words(text) {
        let secret = match of_option(word, previous, &programs) {
            Some(range) => Some(within_quotes(&text[offset..], range)),
            None => in_login(word, kind),
        };
        found.extend(secret.map(|range| offset + range.start..offset + range.end));
        previous = word;
    }
    found
}

/// The words of a text, each with its index.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let words = text.split([' ', '\t', '\n']).scan(0, |next, word| {
        let offset = *next;
        *next += word.len() + 1;
        Some((offset, word))
    });
    words.filter(|(_, word)| !word.is_empty())
}

fn is_around(c: char) -> bool {
    QUOTES.contains(&c) || "[](),;".contains(c)
}

/// The passwords whose form is too common to count anywhere but among the arguments of their own program.
fn after_programs(text: &str) -> Vec<Range<usize>> {
    let (mut found, mut previous, mut is_oracle, mut is_snmp) = (Vec::new(), "", false, false);
    for (offset, word) in words(text) {
        let bare = word.trim_matches(is_around);
        let at = if is_snmp && SNMP_OPTIONS.contains(&previous) {
            Some(0..bare.len())
        } else if is_snmp {
            SNMP_OPTIONS.iter().find(|it| bare.starts_with(**it)).map(|option| option.len()..bare.len())
        } else {
            is_oracle.then(|| in_oracle_login(bare)).flatten()
        };
        if let Some(at) = at.filter(|at| !at.is_empty()) {
            let start = word.len() - word.trim_start_matches(is_around).len();
            let range = within_quotes(&text[offset..], start + at.start..start + at.end);
            found.push(offset + range.start..offset + range.end);
        } else if ["|", "||", "&&"].contains(&word) || word.ends_with(';') {
            (is_oracle, is_snmp) = (false, false);
        } else {
            let program = bare.rsplit('/').next().unwrap_or_default();
            let verb = program.strip_prefix("snmp").map(|verb| verb.trim_start_matches("bulk"));
            is_oracle |= ORACLE_CLIENTS.contains(&program);
            is_snmp |= matches!(verb, Some("get" | "getnext" | "walk" | "table" | "set" | "trap" | "inform"));
        }
        previous = bare;
    }
    found
}

/// The password in `USER/PASSWORD` or `userid=USER/PASSWORD@DATABASE`.
fn in_oracle_login(word: &str) -> Option<Range<usize>> {
    let (user, rest) = word.strip_prefix("userid=").unwrap_or(word).split_once('/')?;
    let is_name = !user.is_empty() && user.chars().all(|c| c.is_alphanumeric() || "_$#".contains(c));
    let start = word.len() - rest.len();
    is_name.then(|| start..start + rest.rfind('@').unwrap_or(rest.len()))
}

/// The password in a word that is an option, or that follows one.
fn of_option(word: &str, previous: &str, programs: &Programs) -> Option<Range<usize>> {
    let (bare, option) = (word.trim_matches(is_around), previous.trim_matches(is_around));
    let start = word.len() - word.trim_start_matches(is_around).len();
    let from = |offset: usize| Some(start + offset..start + bare.len());
    let takes_password = option.strip_prefix("--").is_some_and(|it| !it.contains('=') && is_secret(it))
        || programs.password_options.contains(&option);
    if takes_password && !bare.starts_with('-') {
        return from(0);
    }
    // OpenSSL's `-passin` and `-passout` can also name a file or a variable.
    if option.starts_with("-pass") && bare.starts_with("pass:") {
        return from("pass:".len());
    }
    let follows_user = option == "-U" || option.strip_prefix("--").is_some_and(is_user);
    if let Some(at) = after_user(bare).filter(|_| follows_user || bare.starts_with("-U")) {
        return from(at);
    }
    if let Some(value) = bare.strip_prefix("-p").filter(|value| !value.is_empty()) {
        return from(2).filter(|_| programs.is_database_client || !is_option_or_port(value));
    }
    // Short options can be joined, as in `-fsu`.
    let joined = option.strip_prefix('-').and_then(|letters| letters.strip_suffix('u'));
    let names_user = option == "--user"
        || bare.starts_with("--user=")
        || joined.is_some_and(|it| it.chars().all(char::is_alphabetic));
    let is_login = programs.is_web_client && names_user;
    from(bare.find(':').filter(|_| is_login)? + 1)
}

/// Whether this is the rest of a word such as `-print`, `-pid-file=/run/x` or `-p8080:80/tcp`.
fn is_option_or_port(rest: &str) -> bool {
    let (name, port) = (rest.split('=').next(), rest.trim_end_matches("/tcp").trim_end_matches("/udp"));
    name.is_some_and(|name| name.bytes().all(|it| it.is_ascii_lowercase() || b"-_.".contains(&it)))
        || port.bytes().all(|it| it.is_ascii_digit() || b":.".contains(&it))
}

/// Extends the range in the first word of `text` to the closing quote, if it has an opening one.
fn within_quotes(text: &str, range: Range<usize>) -> Range<usize> {
    let start = range.start + usize::from(!range.is_empty() && text[range.start..].starts_with(QUOTES));
    let quote = text[..start].chars().rfind(|c| QUOTES.contains(c));
    let closing = quote.and_then(|quote| text[start..].find(quote));
    start..closing.map_or(range.end, |length| range.end.max(start + length))
}

/// The password in `USER:PASSWORD@HOST`. It may itself have an `@`, a `/` or a `:`.
fn in_login(word: &str, kind: Text) -> Option<Range<usize>> {
    if word.find("://").is_some_and(|at| in_address(word, at).is_some()) {
        return None;
    }
    let end = word.rfind('@')?;
    let after = |mark: &str| word[..end].rfind(mark).map_or(0, |at| at + mark.len());
    let start = after("\"").max(after("'")).max(after("://"));
    let (login, password) = word[start..end].split_once(':')?;
    let is_port = is_port_and_path(&word[..start], login, password, &word[end + 1..]);
    let is_path = kind == Text::Value && login.contains(['/', '[']);
    let is_image = word[end..].starts_with("@sha256:");
    (!is_port && !is_path && !is_image && !NO_LOGINS.contains(&login)).then_some(end - password.len()..end)
}

/// Whether `HOST:REST@AFTER` is a host with a port and a path that has an `@`, rather than a user with a password such
/// as `12/ab`. `before` has the scheme, if there is one.
fn is_port_and_path(before: &str, host: &str, rest: &str, after: &str) -> bool {
    let path = rest.trim_start_matches(|c: char| c.is_ascii_digit());
    if !path.starts_with(['/', '?']) {
        return false;
    }
    let Some(scheme) = before.strip_suffix("://") else {
        // Only a connection string of Go tells that it is no `server:/export/a@b`.
        return !after.starts_with("tcp(") && !after.starts_with("unix(");
    };
    let port = rest[..rest.len() - path.len()].parse::<u16>();
    let is_in_query = path.split_once('?').is_some_and(|(_, query)| query.contains('='));
    let is_host = host == "localhost" || host.contains('.');
    port.is_ok_and(|port| is_in_query || is_host || (is_web(scheme) && port >= 80))
}

/// The secrets with which a rule compares node attributes, as in `password eq tiger`. Their quotes belong to them.
fn in_comparisons(text: &str) -> impl Iterator<Item = Range<usize>> {
    let operators = [" eq ", " ne "].into_iter().flat_map(|operator| text.match_indices(operator));
    operators.filter_map(|(at, operator)| {
        let name = text[..at].rsplit([' ', '(', '"', '\'']).next()?;
        let rest = &text[at + operator.len()..];
        let rest = rest.strip_prefix("string ").unwrap_or(rest);
        let value = match rest.chars().next()? {
            quote @ ('"' | '\'') => rest[1..].find(quote).map_or(rest, |length| &rest[..length + 2]),
            _ => rest.split([' ', ')']).next()?.trim_end_matches(QUOTES),
        };
        let start = text.len() - rest.len();
        let is_type = ["integer", "number", "version"].contains(&value);
        (!is_type && is_secret_as_a_whole(name, value)).then_some(start..start + value.len())
    })
}

/// The secrets that follow their names in headers, JSON, SQL and settings.
fn after_names(text: &str, kind: Text) -> Vec<Range<usize>> {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    let (mut found, mut rest, mut previous) = (Vec::new(), text, String::new());
    while let Some(start) = rest.find(is_in_word) {
        let end = rest[start..].find(|c| !is_in_word(c)).map_or(rest.len(), |length| start + length);
        let word = rest[start..end].to_ascii_lowercase();
        rest = &rest[end..];
        if let Some(range) = after_name(rest, &word, &previous, kind) {
            let offset = text.len() - rest.len();
            found.push(offset + range.start..offset + range.end);
            rest = &rest[range.end..];
        }
        previous = word;
    }
    found
}

/// The range of the secret in the text that follows `word`.
fn after_name(after: &str, word: &str, previous: &str, kind: Text) -> Option<Range<usize>> {
    let colon = after.trim_start_matches(['"', '\'', '\\']).trim_start_matches(' ').strip_prefix(':');
    let value = colon.or(after.strip_prefix(' '))?.trim_start_matches([' ', '\\']);
    let quote = value.chars().next().filter(|first| QUOTES.contains(first));
    let value = quote.map_or(value, |_| &value[1..]);
    let is_header = colon.is_some() && HEADERS.contains(&word);
    // In a value, a bare colon also follows a host or a path, as in `/run/secrets:/run/secrets`.
    let has_colon = colon.is_some_and(|rest| kind == Text::Line || rest.starts_with(' '));
    // Without a colon or quotes, "password" is a word of a sentence.
    let is_named =
        (has_colon || quote.is_some()) && (is_secret(word) || (previous, word) == ("identified", "by"));
    // The system's reason follows a colon too, as in "cannot read the password: No such file".
    if ["No such ", "Permission denied"].iter().any(|reason| value.starts_with(reason)) {
        return None;
    }
    // MariaDB tells whether a client has sent a password.
    if !(is_header || is_named || KEYWORDS.contains(&word)) || (previous, word) == ("using", "password") {
        return None;
    }
    let mut is_escaped = false;
    let length = value.find(|c: char| {
        let was_escaped = std::mem::replace(&mut is_escaped, false);
        is_escaped = c == '\\' && !was_escaped;
        match quote {
            Some(quote) => c == quote && !was_escaped,
            None => !is_header && c == ' ',
        }
    });
    let (start, length) = (after.len() - value.len(), length.unwrap_or(value.len()));
    (length > 0).then_some(start..start + length)
}
