//! Decodes `application/x-www-form-urlencoded`, in which pcs's older routes take their parameters.

use super::Reply;
use serde_json::Value;

/// Decoded `name=value&...`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Form(Vec<(String, String)>);

impl Form {
    /// Decodes `text`, and adds its parameters after the existing ones.
    pub(super) fn append(&mut self, text: &str) {
        self.0.extend(form_urlencoded::parse(text.as_bytes()).into_owned());
    }

    /// Returns the first parameter of this name.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns a mandatory parameter. The error is a v0 response.
    pub fn required(&self, name: &str) -> Result<&str, Reply> {
        self.get(name).ok_or_else(|| Reply::refused(format!("Missing mandatory parameter '{name}'")))
    }

    /// Parses a mandatory JSON parameter. The error is a v0 response.
    pub fn json(&self, name: &str) -> Result<Value, Reply> {
        serde_json::from_str(self.required(name)?)
            .map_err(|error| Reply::refused(format!("Parameter '{name}' is not valid JSON: {error}")))
    }
}

/// Finds a parameter in an encoded form, and decodes it to bytes. `form_urlencoded` decodes only to text.
pub(super) fn binary_parameter(form: &[u8], name: &str) -> Option<Vec<u8>> {
    let mut pairs = form.split(|byte| *byte == b'&');
    let value = pairs.find_map(|pair| pair.strip_prefix(name.as_bytes())?.strip_prefix(b"="))?;
    // A `+` stands for a space.
    let words: Vec<Vec<u8>> = value
        .split(|byte| *byte == b'+')
        .map(|word| percent_encoding::percent_decode(word).collect())
        .collect();
    Some(words.join(&b' '))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::form::{encode, encode_bytes};
    use serde_json::json;

    fn decode(text: &str) -> Form {
        let mut form = Form::default();
        form.append(text);
        form
    }

    #[test]
    fn escapes_are_decoded_and_invalid_ones_are_kept() {
        let form = decode("a=1+2&&c&d=%zz%4&é=%C3%A9&%=%");
        assert_eq!(form.get("a"), Some("1 2"));
        assert_eq!((form.get("c"), form.get("d")), (Some(""), Some("%zz%4")));
        assert_eq!((form.get("é"), form.get("%")), (Some("é"), Some("%")));
    }

    #[test]
    fn a_missing_or_invalid_json_parameter_is_refused() {
        let form = decode("invalid=1+2&valid=%7B%22x%22%3A1%7D");
        assert_eq!(form.json("valid").unwrap(), json!({"x": 1}));
        assert_eq!(form.json("missing").unwrap_err().status, 400);
        assert_eq!(form.json("invalid").unwrap_err().status, 400);
    }

    #[test]
    fn encoded_text_is_decoded_unchanged() {
        let text = "a b&c=d%/é\n+\"";
        let form = decode(&encode(&[("k", text), ("l", "")]));
        assert_eq!(form.0, [("k".to_owned(), text.to_owned()), ("l".to_owned(), String::new())]);
    }

    #[test]
    fn encoded_bytes_are_decoded_unchanged() {
        let bytes: Vec<u8> = (0..=255).collect();
        let encoded = encode_bytes(&[("all", &bytes)]);
        assert_eq!(binary_parameter(encoded.as_bytes(), "all"), Some(bytes));
    }
}
