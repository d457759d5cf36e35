//! Named API tokens, which are valid on every node of the cluster.

use rhapsody_ops::Permission;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The permissions of a token. `read` shows state and configuration without passwords, `write` changes them, and `full`
/// adds tokens, permissions, keys and membership.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    #[default]
    Read,
    Write,
    Full,
}

impl Scope {
    /// The name of the scope in requests and on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Scope::Read => "read",
            Scope::Write => "write",
            Scope::Full => "full",
        }
    }

    /// The inverse of [`Scope::as_str`].
    pub fn parse(text: &str) -> Option<Scope> {
        [Scope::Read, Scope::Write, Scope::Full].into_iter().find(|scope| scope.as_str() == text)
    }

    /// Whether a token of this scope has `permission`.
    pub fn includes(self, permission: Permission) -> bool {
        let highest = match self {
            Scope::Read => Permission::Read,
            Scope::Write => Permission::Write,
            Scope::Full => Permission::Full,
        };
        permission <= highest
    }
}

/// Creates an API token.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Create {
    /// Up to 64 letters, digits, `.`, `_` and `-`. The log shows it as the user `token:NAME`.
    pub name: String,
    #[serde(default)]
    pub scope: Scope,
    /// The lifetime, such as `15min`, `12h` or `30d`: 90 days by default, and ten years at most.
    #[serde(default)]
    pub expires: Option<String>,
}

/// The response of `rhapsody.token.create`: the new token with its secret.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Created {
    /// The value for the header `Authorization: Bearer`. It cannot be shown again.
    pub secret: String,
    pub token: Token,
}

/// The description of a token, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Token {
    pub name: String,
    pub scope: Scope,
    pub created_by: String,
    /// Seconds since 1970.
    pub created_at: u64,
    /// Seconds since 1970.
    pub expires_at: u64,
}

/// Revokes a token on all nodes.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Revoke {
    pub name: String,
}

/// A token as nodes store and exchange it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TokenRecord {
    /// The hash of the secret.
    pub sha256: String,
    pub revoked: bool,
    pub token: Token,
}

/// All tokens that one node stores, including revoked ones.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Records {
    pub records: Vec<TokenRecord>,
}
