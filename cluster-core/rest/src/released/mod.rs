//! Released definitions that cannot change. Their JSON is a subset of what the live types read and write.

use crate::tokens::{NewToken, Scope, Token};
use crate::{API_TOKEN_CREATE, API_TOKEN_LIST, Call, Nothing};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub const TOKEN_CREATE: Call<Create, Created> = Call::new(API_TOKEN_CREATE.name);
pub const TOKEN_LIST: Call<Nothing, Vec<Token>> = Call::new(API_TOKEN_LIST.name);

/// A [`NewToken`] for all resources.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Create {
    pub name: String,
    #[serde(default)]
    pub scope: Scope,
    #[serde(default)]
    pub expires: Option<String>,
}

impl From<Create> for NewToken {
    fn from(Create { name, scope, expires }: Create) -> NewToken {
        NewToken { name, scope: Some(scope), expires, resources: None }
    }
}

/// The response to [`Create`].
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct Created {
    pub secret: String,
    pub token: Token,
}
