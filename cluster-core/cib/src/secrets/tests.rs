//! Tests of hiding and restoring secrets.

use super::*;
use rhapsody_xml::Document;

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
    for name in ["db_pass", "requirepass", "trap_options", "X-Api-Key", "wsrep_sst_auth", "rootpw"] {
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
    let shown = |value: &str| shown("url", value);
    assert_eq!(shown("https://joe:a:b@c@hook/x?y=@").as_deref(), Some("https://joe:****@hook/x?y=@"));
    for plain in ["https://hook/a:b@c", "https://joe@hook/", "https://joe:@hook", "", "://"] {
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
        assert_eq!(shown("options", value).as_deref(), expected);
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
        ("https://joe:12/ab@chat/key", "https://joe:****"),
        ("https://tk_0123456789@chat/key", "https://****@chat/****"),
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

#[test]
fn a_secret_is_masked_in_headers_json_sql_and_settings() {
    for (line, masked) in [
        ("sent Authorization: Bearer abc", "sent Authorization: ****"),
        (r#"{"password": "a\"b c", "x": 1}"#, r#"{"password": "****", "x": 1}"#),
        ("ALTER USER app WITH PASSWORD 'a b';", "ALTER USER app WITH PASSWORD '****';"),
        ("CREATE USER a IDENTIFIED BY 'b'", "CREATE USER a IDENTIFIED BY '****'"),
        ("requirepass abc here", "requirepass **** here"),
    ] {
        assert_eq!(mask_line(line), masked);
    }
}

#[test]
fn a_password_is_masked_in_connection_strings_and_commands() {
    for (line, masked) in [
        ("at shop:a@b/c@tcp(db:3306)/shop: refused", "at shop:****@tcp(db:3306)/shop: refused"),
        (r#"{"dsn":"shop:abc@unix(/run/db)/"}"#, r#"{"dsn":"shop:****@unix(/run/db)/"}"#),
        ("redis://:abc@db", "redis://:****@db"),
        ("mysqldump -u shop -pabc shop", "mysqldump -u shop -p**** shop"),
        ("ran ['dump', '-pAb1', '--password', 'abc']", "ran ['dump', '-p****', '--password', '****']"),
        ("redis-cli -a abc ping", "redis-cli -a **** ping"),
        ("curl -u shop:abc http://db", "curl -u shop:**** http://db"),
    ] {
        assert_eq!(mask_line(line), masked);
    }
    for line in ["find -print; nc -p80", "postgresql@15.service: shop@db", "GET http://db:80/a@b"] {
        assert_eq!(mask_line(line), line);
    }
}

#[test]
fn a_sentence_about_a_password_stays() {
    for line in [
        "password authentication failed for user \"a\"",
        "Access denied (using password: YES)",
        "no credentials: No such process",
    ] {
        assert_eq!(mask_line(line), line);
    }
}

#[test]
fn a_line_with_a_url_and_a_password_shows_neither_secret() {
    let line = mask_line("cannot reach postgres://app:hunter2@db/notes password='hunter 3' again");
    assert_eq!(line, "cannot reach postgres://app:****@db/notes password=**** again");
}

#[test]
fn a_value_is_masked_in_each_form_and_is_restored() {
    for (value, expected) in [
        ("https://a:tiger@db/?token=lion&to=me", "https://a:****@db/?token=****&to=me"),
        ("pg://a:tiger@one,pg://a:lion@two", "pg://a:****@one,pg://a:****@two"),
        ("pg://a:ti/ger@db", "pg://a:****@db"),
        ("shop:tiger@tcp(db:3306)/shop", "shop:****@tcp(db:3306)/shop"),
        ("Server=db;Password=ti ger;Port=1", "Server=db;Password=****;Port=1"),
        ("Driver=x;Pwd={ti;ger}", "Driver=x;Pwd=****"),
        ("host = db password = tiger", "host = db password = ****"),
        (r"host=db password='ti\'ger' user=a", "host=db password=**** user=a"),
        ("host=db password=t&i;g,er user=a", "host=db password=**** user=a"),
        ("user=a,password=ti&ger,ro", "user=a,password=****,ro"),
        (r#"-e "DB_PASS=ti ger" -d"#, r#"-e "DB_PASS=****" -d"#),
        ("-e 'DB_PASS=tiger' -d", "-e 'DB_PASS=****' -d"),
        ("curl -fsu a:tiger db", "curl -fsu a:**** db"),
        ("curl -H 'X-Api-Key: tiger' db", "curl -H 'X-Api-Key: **** db"),
        (
            "-e URL=https://hooks.example/services/T1/tiger -d",
            "-e URL=https://hooks.example/services/**** -d",
        ),
        ("https://chat/api/webhooks/1/tiger", "https://chat/api/webhooks/****"),
        ("-pTiger-1", "-p****"),
        ("-u monitor -ptiger -e status", "-u monitor -p**** -e status"),
        ("mysql -p'ti ger' shop", "mysql -p'****' shop"),
        ("--password \"ti ger\" --quiet", "--password \"****\" --quiet"),
        ("curl -u a:tiger db", "curl -u a:**** db"),
        ("Authorization: Bearer tiger", "Authorization: ****"),
        (r#"{"token":"tiger"}"#, r#"{"token":"****"}"#),
        ("pg://a:1234/tiger@db/shop", "pg://a:****@db/shop"),
        ("pg://a:/tiger@db", "pg://a:****@db"),
        ("https://a:12/tiger@db", "https://a:****@db"),
        ("https://a:123456?tiger@db", "https://a:****@db"),
        ("shop:12/tiger@tcp(db)/shop", "shop:****@tcp(db)/shop"),
        ("https://ghp_tiger0123@git/shop", "https://****@git/shop"),
        ("https://ghp_tiger0123:x-oauth-basic@git", "https://****:****@git"),
        ("nats://0123456789abcdef01234567@queue", "nats://****@queue"),
        ("https://blob/a?sv=1&sig=tiger%3D&sp=r", "https://blob/a?sv=1&sig=****&sp=r"),
        ("https://s3/a?X-Amz-Signature=tiger", "https://s3/a?X-Amz-Signature=****"),
        ("https://maps/a?key=tiger0123456&q=1", "https://maps/a?key=****&q=1"),
        ("smbclient //fs/a -U joe%tiger -c ls", "smbclient //fs/a -U joe%**** -c ls"),
        (r"smbclient -U 'AD\joe%ti ger'", r"smbclient -U 'AD\joe%****'"),
        ("net -Ujoe%tiger", "net -Ujoe%****"),
        ("smbclient --user=joe%tiger -L fs", "smbclient --user=joe%**** -L fs"),
        ("username=joe%tiger,vers=3", "username=joe%****,vers=3"),
        ("/opt/bin/sqlplus -s scott/tiger@db @a/b.sql", "/opt/bin/sqlplus -s scott/****@db @a/b.sql"),
        ("sqlplus 'sys/tiger as sysdba'", "sqlplus 'sys/****'"),
        ("expdp userid=scott/tiger@//db/shop", "expdp userid=scott/****@//db/shop"),
        ("sh -c 'snmpget -v2c -c tiger ups | grep -c 1'", "sh -c 'snmpget -v2c -c **** ups | grep -c 1'"),
        ("snmpbulkwalk -Atiger -X 'a lion' ups", "snmpbulkwalk -A**** -X '****' ups"),
        ("openssl rsa -passin pass:tiger -in a", "openssl rsa -passin pass:**** -in a"),
    ] {
        assert_eq!(masked("options", value), expected);
        assert_eq!(masked("options", expected), expected);
        assert!(is_hidden("options", expected) && is_shown_as("options", value, expected), "{value}");
    }
}

#[test]
fn an_agents_output_loses_each_reading_of_a_password() {
    let params = BTreeMap::from([("options".to_owned(), "-e 'PW=tiger' password=lion,ro".to_owned())]);
    assert_eq!(scrub_given("tiger, lion,ro or lion".to_owned(), &params), "****, **** or ****");
}

#[test]
fn values_that_only_resemble_a_password_stay() {
    for (name, value) in [
        ("agent", "systemd:postgresql@15-main"),
        ("image", "registry/app:1.2@sha256:0a1b"),
        ("run_opts", "-p8080:80/tcp -v /run/secrets:/run/secrets --user 1000:1000"),
        ("options", "-pid-file=/run/app.pid -print"),
        ("pcmk_host_map", "pw-1:1;pw-2:2"),
        ("url", "http://[::1]:80/a@b"),
        ("url", "http://shop/services/health"),
        ("url", "http://mail:8080/users/joe@example.com"),
        ("url", "pg://db:5432/shop?user=app@server"),
        ("url", "http://shop/health?key=ready&user=joe%40example.com"),
        ("url", "http://etcd/get?key=/service/shop/leader"),
        ("hypervisor", "qemu+ssh://libvirt-user-01@n1/system"),
        ("device", "nfs:/export/a@b"),
        ("options", "zfs send pool/data@monday"),
        ("options", "sqlplus / as sysdba @a/b.sql"),
        ("options", "snmpd -c /etc/snmp/snmpd.conf"),
        ("options", "openssl rsa -passin file:/etc/a"),
        ("options", "date -u +%s user=app-%i"),
        ("user", "app-%i"),
        ("", "mailto:root@example.com"),
        ("fail-count-token-api#monitor_10000", "3"),
        ("master-token-db", "1000"),
        ("passes-secret-check", "1"),
    ] {
        assert_eq!(shown(name, value), None, "{value}");
    }
    assert!(shown("master-password", "1234").is_some());
    assert_eq!(shown("username", "joe%tiger").as_deref(), Some("joe%****"));
}

#[test]
fn the_arguments_of_a_command_are_hidden_only_from_readers() {
    for (command, for_reader, for_writer) in [
        ("pidof haproxy", "pidof ****", "pidof haproxy"),
        ("mariadb -pTiger -e status", "mariadb ****", "mariadb -p**** -e status"),
        ("KEY=tiger probe", "****", "KEY=tiger probe"),
    ] {
        assert_eq!(shown("command", command).as_deref(), Some(for_reader));
        assert_eq!(masked("command", command), for_writer);
        for masked in [for_reader, for_writer] {
            let (old, mut new) = (cib(&pair("1", "command", command)), cib(&pair("1", "command", masked)));
            assert_eq!(put_back(&old, &mut new), Ok(()));
            assert_eq!(new.to_xml(), old.to_xml());
        }
    }
    let mut old = cib(&pair("1", "command", "pidof haproxy"));
    assert!(put_back(&old, &mut cib(&pair("1", "command", "mail ****"))).is_err());
    assert!(put_back(&old, &mut cib(&pair("1", "command", "pidof **** -s"))).is_err());
    assert_eq!(scrub("haproxy has started".to_owned(), &hide(&mut old)), "haproxy has started");
}

#[test]
fn a_secret_reaches_primitives_through_templates_parents_and_references() {
    let set = |id: &str, pairs: &str| format!("<instance_attributes id='{id}'>{pairs}</instance_attributes>");
    let text = format!(
        "<cib><configuration><resources><group id='g'>{}<primitive id='member'/></group>\
         <template id='t'>{}</template><primitive id='derived' template='t'/>\
         <primitive id='other'/></resources></configuration></cib>",
        set("g-set", &pair("p", "password", "tiger")),
        set("t-set", "<nvpair id-ref='p'/>"),
    );
    let resources = Resources::of(&Document::parse(&text).unwrap(), Audience::Reader);
    assert_eq!(["member", "derived:1", "other"].map(|id| resources.contains(id)), [true, true, false]);
}

#[test]
fn a_quantity_is_not_hidden() {
    let text = format!(
        "<cib><configuration><nodes><node id='1'><utilization>{}</utilization>\
         <instance_attributes>{}{}</instance_attributes></node></nodes><constraints><rsc_location><rule>\
         <expression attribute='token-ring' operation='gt' value='1'/>\
         <expression attribute='password' operation='gt' value='0'/></rule></rsc_location></constraints>\
         </configuration></cib>",
        pair("1", "tokens", "4"),
        pair("2", "token-ring", "2"),
        pair("3", "password", "tiger"),
    );
    let hidden = hide(&mut Document::parse(&text).unwrap());
    assert_eq!(hidden, BTreeSet::from(["tiger".to_owned()]));
}

#[test]
fn the_values_that_a_rule_compares_are_hidden_and_stay_equal_or_different() {
    let node = |id, value| {
        format!("<node><instance_attributes>{}</instance_attributes></node>", pair(id, "psk", value))
    };
    let text = format!(
        "<cib><configuration><nodes>{}{}</nodes><constraints><rsc_location><rule id='r'>\
         <expression id='3' attribute='psk' operation='eq' value='Tiger'/></rule></rsc_location></constraints>\
         </configuration></cib>",
        node("1", "tiger"),
        node("2", "lion"),
    );
    let real = Document::parse(&text).unwrap();
    let mut copy = real.clone();
    hide(&mut copy);
    let values = Vec::from_iter(copy.descendants(copy.root()).filter_map(|it| copy.attr(it, "value")));
    assert_eq!(values, ["****2", "****1", "****2"]);
    assert_eq!(hide(&mut copy.clone()), BTreeSet::new(), "nothing is left to hide");
    let mut supplied = real.clone();
    assume_unchanged(&copy, &mut supplied);
    assert_eq!(supplied.to_xml(), copy.to_xml());
    put_back(&real, &mut copy).unwrap();
    assert_eq!(copy.to_xml(), real.to_xml());
}

#[test]
fn the_text_of_a_rule_has_no_secret() {
    let rule = "(psk eq tiger or psk ne string \"a lion\") and passes-token eq 1 and rack eq 2";
    assert_eq!(
        masked("rule", rule),
        "(psk eq **** or psk ne string ****) and passes-token eq 1 and rack eq 2"
    );
    assert!(is_shown_as("rule", "psk eq tiger", "psk eq ****2"));
}

#[test]
fn a_supplied_secret_can_be_taken_for_the_hidden_one() {
    let mut old = cib_with_secrets();
    hide(&mut old);
    let mut new = cib_with_secrets();
    assert_eq!(assume_unchanged(&old, &mut new), placeholders(&old));
    assert_eq!(new.to_xml(), old.to_xml());
    assert_eq!(assume_unchanged(&old, &mut cib(&pair("3", "url", "https://u:pw@elsewhere/"))), []);
}

#[test]
fn any_text_is_masked_so_that_it_can_be_restored() {
    let mut rng = fastrand::Rng::with_seed(1);
    let pieces = [
        "password",
        "cookie",
        ":",
        " ",
        "\"",
        "'",
        "\\",
        "é",
        "@",
        "-p",
        "-u ",
        "=",
        "://",
        "{",
        ";",
        "--pw ",
        "(",
        "%",
        "/",
        "1",
        "?key=",
        "user=",
        " -U ",
        "rman ",
        "snmpget -c",
    ];
    for _ in 0..3000 {
        let text: String = (0..10).map(|_| pieces[rng.usize(..pieces.len())]).collect();
        assert_eq!(mask_line(&text).chars().next(), text.chars().next());
        for name in ["", "options", "command"] {
            assert!(shown(name, &text).is_none_or(|shown| is_shown_as(name, &text, &shown)), "{text}");
        }
    }
}

#[test]
fn the_secrets_of_valkey_rabbitmq_and_etcd_are_found() {
    for (name, value) in [
        ("primaryauth", "tiger"),
        ("erlang_cookie", "tiger"),
        ("options", "--primaryauth tiger"),
        ("environment", "VALKEYCLI_AUTH=tiger"),
        ("line", "etcdctl --user root:tiger get a"),
        ("line", "etcdctl --user=root:tiger get a"),
    ] {
        let found = super::detect::secrets_in(name, value, super::detect::Audience::Writer);
        assert!(found.iter().any(|it| &value[it.range.clone()] == "tiger"), "{name}={value}");
    }
}
