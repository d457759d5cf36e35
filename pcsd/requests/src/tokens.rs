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
#[schemars(rename = "Create")]
pub struct NewToken {
    /// Up to 64 letters, digits, `.`, `_` and `-`. The log shows it as the user `token:NAME`.
    pub name: String,
    /// The default is `read`, or with `resources` it is `write`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Scope")]
    pub scope: Option<Scope>,
    /// A duration such as `30d`, or a time such as `2030-01-31T18:00Z`: 90 days by default, and ten years at most.
    #[serde(default)]
    pub expires: Option<String>,
    /// Limits the token to reading the status, and to restarting, moving, clearing, cleaning up, enabling and disabling
    /// these resources with their members and checks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Vec<String>>,
}

/// The response of `rhapsody.token.create`: the new token with its secret.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Created")]
pub struct IssuedToken {
    /// The value for the header `Authorization: Bearer`. It cannot be shown again.
    pub secret: String,
    pub token: ApiToken,
}

impl IssuedToken {
    pub fn new(secret: String, token: ApiToken) -> IssuedToken {
        IssuedToken { secret, token }
    }
}

/// The description of a token, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Token")]
pub struct ApiToken {
    #[serde(flatten)]
    pub token: Token,
    /// The only resources that the token may operate. Without them it has its whole scope.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub resources: Vec<String>,
}

impl ApiToken {
    pub fn new(token: Token, resources: Vec<String>) -> ApiToken {
        ApiToken { token, resources }
    }

    /// What the token may do, such as `read` or `limited to shop, db`.
    pub fn rights(&self) -> String {
        if self.resources.is_empty() {
            self.token.scope.as_str().to_owned()
        } else {
            format!("limited to {}", self.resources.join(", "))
        }
    }
}

/// The fields of a token that every release knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "StoredToken")]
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
    /// The hash of the secret. That of a limited token is followed by its resources.
    pub sha256: String,
    pub revoked: bool,
    pub token: Token,
}

/// All tokens that one node stores, including revoked ones.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct Records {
    pub records: Vec<TokenRecord>,
}
