//! The settings of alerts. Only the options of Rhapsody's own programs are known. No text repeats the value of an
//! unknown option or of a recipient, which may be secrets.

use super::{Owner, Search, shorten_and_quote, visit_pairs};
use rhapsody_xml::Element;

/// The options of a program, each with its kind as in the table of options.
type Options = &'static [(&'static str, &'static str)];

const WEBHOOK: &str = "/usr/lib/rhapsody/alerts/webhook";
const MAIL: &str = "/usr/lib/rhapsody/alerts/mail";
const WEBHOOK_OPTIONS: Options = &[
    ("ca_file", "string"),
    ("events", "select:all"),
    ("format", "select:json,slack,mattermost,discord,teams"),
    ("insecure", "boolean"),
    ("secret_path", "string"),
    ("server_name", "string"),
    ("text_only", "boolean"),
    ("token", "string"),
];
const MAIL_OPTIONS: Options = &[("events", "select:all"), ("from", "string"), ("sendmail", "string")];
/// Options reach a program as its environment, so they may also be these variables, in either case.
const VARIABLES: [&str; 7] =
    ["all_proxy", "http_proxy", "https_proxy", "no_proxy", "path", "ssl_cert_dir", "ssl_cert_file"];

impl Search<'_> {
    pub(super) fn check_alert(&mut self, alert: Element) {
        let cib = self.cib;
        let path = cib.attr(alert, "path").unwrap_or_default();
        for element in std::iter::once(alert).chain(cib.children_named(alert, "recipient")) {
            let owner = Owner::Resource(cib.attr(element, "id").unwrap_or_default());
            visit_pairs(cib, element, "meta_attributes", |name, value| match name {
                "timeout" => self.check_value(owner, "duration", name, value),
                "enabled" => self.check_value(owner, "boolean", name, value),
                _ => {}
            });
            match path {
                WEBHOOK => self.check_alert_options(element, owner, WEBHOOK_OPTIONS),
                MAIL => self.check_alert_options(element, owner, MAIL_OPTIONS),
                _ => {}
            }
            if path == WEBHOOK
                && element != alert
                && !is_web_address(cib.attr(element, "value").unwrap_or_default())
            {
                let text = format!(
                    "no message can reach {owner}, because its value is no URL; use https://HOST/PATH"
                );
                self.record(owner, "value", text);
            }
        }
    }

    fn check_alert_options(&mut self, element: Element, owner: Owner<'_>, options: Options) {
        visit_pairs(self.cib, element, "instance_attributes", |name, value| {
            if let Some((_, kind)) = options.iter().find(|(known, _)| *known == name) {
                self.check_value(owner, kind, name, value);
            } else if !VARIABLES.contains(&name.to_ascii_lowercase().as_str()) {
                let known: Vec<&str> = options.iter().map(|(known, _)| *known).collect();
                let (shown, known) = (shorten_and_quote(name), known.join(", "));
                self.record(
                    owner,
                    name,
                    format!("'{shown}' in {owner} has no effect; its program takes {known}"),
                );
            }
        });
    }
}

fn is_web_address(value: &str) -> bool {
    let Some((scheme, rest)) = value.split_once("://") else { return false };
    ["http", "https"].contains(&scheme.to_ascii_lowercase().as_str())
        && rest.starts_with(|c| !matches!(c, '/' | '?' | '#' | ':'))
        && !rest.contains(char::is_whitespace)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(path: &str, value: &str, option: &str, option_value: &str) -> Vec<String> {
        let xml = format!(
            "<cib><configuration><alerts><alert id='a' path='{path}'><recipient id='r' value='{value}'>
               <instance_attributes id='i'><nvpair id='n' name='{option}' value='{option_value}'/></instance_attributes>
             </recipient></alert></alerts></configuration></cib>"
        );
        crate::misread::all(&crate::Cib::parse(&xml).unwrap())
            .into_iter()
            .map(|misread| misread.text)
            .collect()
    }

    #[test]
    fn only_the_options_of_our_programs_are_checked() {
        assert!(texts("/bin/pager", "x", "any", "x").is_empty());
        assert!(texts(WEBHOOK, "https://h/k", "no_proxy", "h").is_empty());
        assert_eq!(
            texts(MAIL, "ops@example.com", "form", "x"),
            ["'form' in 'r' has no effect; its program takes events, from, sendmail"]
        );
        assert_eq!(
            texts(WEBHOOK, "http://h", "insecure", "ture"),
            ["insecure=ture in 'r' cannot be read; use true or false"]
        );
    }

    #[test]
    fn a_webhook_needs_a_url_and_no_secret_is_repeated() {
        for value in ["chat/s3cr3t", "ftp://chat/s3cr3t", "https:///s3cr3t", "https://chat/ s3cr3t"] {
            let texts = texts(WEBHOOK, value, "secretpath", "s3cr3t");
            assert!(texts.len() == 2 && !texts.concat().contains("s3cr3t"), "{texts:?}");
        }
    }
}
