//! Errors and warnings about a configuration. The scheduler reports them and continues without the element.

/// An error or warning about one element of the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issue {
    /// The id of the element, which the text names too.
    pub id: Option<String>,
    /// False for a warning.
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
