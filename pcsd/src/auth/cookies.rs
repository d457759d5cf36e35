//! The `Cookie` header as the various clients of pcsd send it.
//!
//! Separators are `;` with or without a space. Ruby clients leave stray `path=` parts, even in front
//! of the next cookie without a separator of their own.

use base64::Engine as _;

/// Stands for the address of a client on the local socket.
pub const NO_ADDRESS: &str = "local";

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Cookies<'a> {
    pub token: Option<&'a str>,
    /// `CIB_user`: the user for whom a superuser acts.
    pub user: Option<&'a str>,
    /// `CIB_user_groups`: that user's groups, separated by spaces and encoded in base64.
    groups: Option<&'a str>,
    /// `relayed_for`: set by our own nodes, to the address of the client that they serve, or to [`NO_ADDRESS`].
    pub relayed_for: Option<&'a str>,
    /// `node_proof`: shows that the holder of an expired token is a node with the cluster's key.
    pub node_proof: Option<&'a str>,
}

/// Extracts pcs's cookies. If one is repeated, the first value that is not empty counts.
pub fn parse(header: &str) -> Cookies<'_> {
    let mut cookies = Cookies::default();
    for part in header.split(';') {
        let Some((name, value)) = part.trim().split_once('=') else { continue };
        let value = value.trim().trim_matches('"');
        let field = match name.trim() {
            "token" => &mut cookies.token,
            "CIB_user" => &mut cookies.user,
            "CIB_user_groups" => &mut cookies.groups,
            "relayed_for" => &mut cookies.relayed_for,
            "node_proof" => &mut cookies.node_proof,
            _ => continue,
        };
        if field.is_none() && !value.is_empty() {
            *field = Some(value);
        }
    }
    cookies
}

impl Cookies<'_> {
    /// Decodes the groups of `user`. They are ignored if there is no user cookie.
    pub fn groups(&self) -> Option<Vec<String>> {
        self.user?;
        let bytes = base64::engine::general_purpose::STANDARD.decode(self.groups?).ok()?;
        let text = String::from_utf8(bytes).ok()?;
        Some(text.split_whitespace().map(str::to_owned).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_is_found_in_the_header_of_every_known_client() {
        for header in [
            "token=abc",
            "token=abc;CIB_user=joe;CIB_user_groups=YSBi",
            " CIB_user=joe; path=;CIB_user_groups=YSBi; path=; token=abc; path=",
            "path=; pcsd.sid=1; token=\"abc\"; token=later",
        ] {
            assert_eq!(parse(header).token, Some("abc"), "{header}");
        }
    }

    #[test]
    fn groups_are_decoded_only_together_with_a_user() {
        let ruby = parse("CIB_user=hacluster; path=;CIB_user_groups=; path=;token=t");
        assert_eq!((ruby.user, ruby.groups()), (Some("hacluster"), None));
        let full = parse("CIB_user=joe; CIB_user_groups=YSBi");
        assert_eq!(full.groups().unwrap(), ["a", "b"]);
        assert_eq!(parse("CIB_user_groups=YSBi").groups(), None);
    }

    #[test]
    fn malformed_headers_yield_nothing() {
        for header in ["", ";;;=;=;", "token", "token=", "CIB_user=j;CIB_user_groups=%%%"] {
            assert_eq!(parse(header).token, None);
            assert_eq!(parse(header).groups(), None);
        }
    }
}
