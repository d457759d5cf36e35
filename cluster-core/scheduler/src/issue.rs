//! What is wrong with a configuration. The scheduler goes on without the element and says so.

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issue {
    /// The id of the element, which the text names too.
    pub id: Option<String>,
    pub is_error: bool,
    pub text: String,
}

impl Issue {
    pub fn error(id: &str, text: String) -> Issue {
        Issue { id: Some(id.to_owned()), is_error: true, text }
    }

    pub fn warning(id: &str, text: String) -> Issue {
        Issue { id: Some(id.to_owned()), is_error: false, text }
    }
}
