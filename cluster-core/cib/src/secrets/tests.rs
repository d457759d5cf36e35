//! Tests of hiding and restoring secrets.

use super::*;

/// A fence device `f` with secrets, and the history of `f` and of another resource.
const WITH_HISTORY: &str = r#"<cib>
  <configuration><resources><primitive id="f"><instance_attributes id="i">
    <nvpair id="1" name="Passwd" value="secret1"/>
    <nvpair id="2" name="ip" value="10.0.0.1"/>
    <nvpair id="3" name="snmp_community" value="s2"/>
    <nvpair id="4" name="password" value=""/>
  </instance_attributes></primitive></resources></configuration>
  <status>
    <lrm_resource id="f:0">
      <lrm_rsc_op id="o" op-digest="d" op-restart-digest="d" op-secure-digest="d"
                  exit-reason="no login with secret1"/>
    </lrm_resource>
    <lrm_resource id="g"><lrm_rsc_op id="p" op-digest="e"/></lrm_resource>
  </status>
</cib>"#;

fn pair(id: &str, name: &str, value: &str) -> String {
    format!(r#"<nvpair id="{id}" name="{name}" value="{value}"/>"#)
}

/// A CIB with the resource `f`, which has these parameters.
fn cib(pairs: &str) -> Document {
    let text = format!(
        r#"<cib><configuration><resources><primitive id="f">
             <instance_attributes id="i">{pairs}</instance_attributes>
           </primitive></resources></configuration></cib>"#
    );
    Document::parse(&text).unwrap()
}

fn cib_with_secrets() -> Document {
    cib(&[pair("1", "passwd", "s1"), pair("2", "ip", "a"), pair("3", "url", "https://u:pw@hook/")].concat())
}

#[test]
fn secrets_are_recognized_by_name() {
    for name in ["db_pass", "requirepass", "trap_options"] {
        assert!(is_secret(name), "{name}");
    }
    assert!(!is_secret("bypass"));
}

#[test]
fn secrets_are_hidden_and_the_rest_stays() {
    let mut doc = Document::parse(WITH_HISTORY).unwrap();
    assert_eq!(hide(&mut doc), BTreeSet::from(["secret1".to_owned(), "s2".to_owned()]));
    let shown = doc.to_xml();
    assert!(!shown.contains("secret1") && !shown.contains(r#""s2""#), "{shown}");
    assert!(shown.contains("10.0.0.1"), "{shown}");
    assert_eq!(hide(&mut doc), BTreeSet::new(), "nothing is left to hide");
}

#[test]
fn only_the_digests_of_resources_with_secrets_are_hidden() {
    let mut doc = Document::parse(WITH_HISTORY).unwrap();
    hide(&mut doc);
    let shown = doc.to_xml();
    assert!(!shown.contains(r#"digest="d""#) && shown.contains(r#"op-digest="e""#), "{shown}");
}

#[test]
fn a_password_in_an_address_is_hidden() {
    let shown = |value: &str| mask("url", value).map(|masked| masked.shown);
    assert_eq!(shown("https://joe:a:b@c@hook/x?y=@").as_deref(), Some("https://joe:****@hook/x?y=@"));
    for plain in ["https://hook/a:b@c", "https://joe@hook/", "https://joe:@hook", "joe:pw@hook", "", "://"] {
        assert_eq!(shown(plain), None, "{plain}");
    }
}

#[test]
fn a_password_among_options_is_hidden() {
    for (value, expected) in [
        ("username=a,password=x=y,vers=3", Some("username=a,password=****,vers=3")),
        ("host=db password='x y' port=1", Some("host=db password=**** port=1")),
        ("pass=a,user=b,password2=c", Some("pass=****")),
        ("https://hook/?token=t&to=me", Some("https://hook/?token=****&to=me")),
        ("bypass=1,password=,x", None),
    ] {
        assert_eq!(mask("options", value).map(|masked| masked.shown).as_deref(), expected);
        assert!(expected.is_none_or(|shown| is_hidden("options", shown)));
    }
}

#[test]
fn placeholders_are_restored() {
    let old = cib_with_secrets();
    let mut copy = old.clone();
    assert!(!are_hidden(&copy));
    assert_eq!(put_back(&old, &mut copy), Ok(()));
    hide(&mut copy);
    assert!(are_hidden(&copy));
    assert_ne!(copy.to_xml(), old.to_xml());
    assert_eq!(put_back(&old, &mut copy), Ok(()));
    assert_eq!(copy.to_xml(), old.to_xml());
}

/// This happens when a user edits a saved copy.
#[test]
fn placeholders_that_the_old_cib_has_too_are_accepted() {
    let mut old = cib_with_secrets();
    hide(&mut old);
    let mut copy = old.clone();
    assert_eq!(put_back(&old, &mut copy), Ok(()));
    assert_eq!(copy.to_xml(), old.to_xml());
}

#[test]
fn stars_in_an_ordinary_option_are_no_placeholder() {
    assert_eq!(put_back(&cib_with_secrets(), &mut cib(&pair("2", "ip", HIDDEN))), Ok(()));
}

#[test]
fn a_placeholder_without_a_matching_secret_is_refused() {
    let other_id = pair("9", "passwd", HIDDEN);
    let other_name = pair("2", "passwd", HIDDEN);
    // Restoring this one would send the password to another host.
    let other_host = pair("3", "url", "ftp://u:****@x/");
    for new in [other_id, other_name, other_host] {
        assert_eq!(put_back(&cib_with_secrets(), &mut cib(&new)).unwrap_err().owner, "f");
    }
}

#[test]
fn the_path_of_a_recipient_is_hidden_and_restored() {
    let with_recipient =
        |value: &str| Document::parse(&format!("<cib><recipient id='r' value='{value}'/></cib>")).unwrap();
    for (value, expected) in [
        ("https://hooks.example/services/T1/B2/key", "https://hooks.example/services/****"),
        ("HTTP://chat:8000/a", "HTTP://chat:8000/****"),
        ("https://chat?sig=key", "https://chat?****"),
        ("https://chat/key?token=t", "https://chat/****"),
        ("https://joe:pw@chat/key", "https://joe:****"),
        ("https://chat/hooks/", "https://chat/hooks/"),
        ("https://chat/", "https://chat/"),
        ("/var/log/events", "/var/log/events"),
    ] {
        let mut doc = with_recipient(value);
        hide(&mut doc);
        assert_eq!(doc.to_xml(), with_recipient(expected).to_xml());
        assert_eq!(put_back(&with_recipient(value), &mut doc), Ok(()));
        assert_eq!(doc.to_xml(), with_recipient(value).to_xml());
    }
    let (old, mut of_older_release) =
        (with_recipient("https://joe:pw@chat/key"), with_recipient("https://joe:****@chat/key"));
    assert_eq!(put_back(&old, &mut of_older_release), Ok(()));
    assert_eq!(of_older_release.to_xml(), old.to_xml());
    assert_eq!(scrub("shop".to_owned(), &hide(&mut with_recipient("http://chat/shop"))), "shop");
}
