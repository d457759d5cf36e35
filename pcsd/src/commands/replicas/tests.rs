use super::*;

const REDIS_PRIMARY: &str =
    "# Replication\r\nrole:master\r\nmaster_replid:aa\r\nmaster_replid2:bb\r\nmaster_repl_offset:500\r\n";
const MYSQL_PRIMARY: &str =
    "*** 1. row ***\nServer_Id: 1\n*** 1. row ***\n    File: db.bin.000010\nPosition: 400\n";
const DRBD_8: &str = "r0 role:Primary suspended:no
  volume:0 minor:0 disk:UpToDate blocked:no
  peer connection:Connected role:Secondary congested:no
    volume:0 replication:Established peer-disk:UpToDate resync-suspended:no
";
/// The peers have a short name, an address, and a name of their connection. One line is wrapped.
const DRBD_9: &str = "r0 node-id:1 role:Primary suspended:no
  volume:0 minor:0 disk:UpToDate client:no
  volume:1 minor:1 disk:UpToDate client:no
  n2 node-id:2 connection:Connected role:Secondary
    volume:0 replication:Established peer-disk:UpToDate peer-client:no
    volume:1 replication:Established peer-disk:UpToDate peer-client:no
  ipv4:192.0.2.3:7789
      node-id:3 connection:Connected role:Secondary
    volume:0 replication:Established peer-disk:UpToDate
    volume:1 replication:SyncSource peer-disk:Inconsistent done:3.5
  backup node-id:4 connection:Connecting role:Unknown
    volume:0 replication:Off peer-disk:DUnknown
";

fn behind(state: &str) -> Comparison {
    Comparison::Behind(state.to_owned())
}

fn redis_replica(link: &str, source: &str, offset: u64) -> String {
    format!(
        "role:slave\r\nmaster_link_status:{link}\r\nslave_repl_offset:{offset}\r\nmaster_replid:{source}\r\n"
    )
}

fn mysql_replica(io_running: &str, errno: u32, file: &str, position: u64) -> String {
    format!(
        "Master_Log_File: db.bin.000099\n Read_Master_Log_Pos: 9999\n Relay_Master_Log_File: db.bin.{file}\n \
         Slave_IO_Running: {io_running}\n Slave_SQL_Running: Yes\n Exec_Master_Log_Pos: {position}\n \
         Last_SQL_Errno: {errno}\n Last_SQL_Error: Duplicate entry 'private'\n Master_Server_Id: 1\n \
         Slave_SQL_Running_State: waits\n"
    )
}

#[test]
fn a_redis_replica_needs_its_link_and_the_offset_of_this_primary() {
    let primary = redis::parse(REDIS_PRIMARY, Role::Primary).unwrap();
    let check = |info: &str| compare(&primary, &redis::parse(info, Role::Replica).unwrap());
    assert_eq!(check(&redis_replica("up", "aa", 514)), Comparison::CaughtUp);
    assert_eq!(check(&redis_replica("up", "aa", 488)), behind("is 12 bytes behind"));
    assert_eq!(check(&redis_replica("up", "bb", 900)), behind("does not follow this primary"));
    assert_eq!(check(&redis_replica("down", "aa", 500)), behind("has no link to its primary"));
    assert_eq!(check(REDIS_PRIMARY), behind("follows no primary"));
    assert!(redis::parse("NOAUTH Authentication required.\n", Role::Replica).unwrap_err().contains("NOAUTH"));
}

#[test]
fn the_last_password_of_redis_counts() {
    assert_eq!(
        redis::password("# requirepass no\nrequirepass old\r\n  RequirePass\t\"a b\"\r\n"),
        Some("a b")
    );
    assert_eq!(redis::password("masterauth other\n"), None);
}

#[test]
fn a_mysql_replica_must_have_applied_the_log_with_old_and_new_field_names() {
    let primary = mysql::parse(MYSQL_PRIMARY, Role::Primary).unwrap();
    let check = |status: String| {
        let [old, new] = [status.clone(), status.replace("Master", "Source").replace("Slave", "Replica")]
            .map(|status| compare(&primary, &mysql::parse(&status, Role::Replica).unwrap()));
        assert_eq!(old, new);
        old
    };
    assert_eq!(check(mysql_replica("Yes", 0, "000010", 400)), Comparison::CaughtUp);
    assert_eq!(check(mysql_replica("Yes", 0, "000011", 4)), Comparison::CaughtUp);
    assert_eq!(check(mysql_replica("Yes", 0, "000010", 399)), behind("is 1 bytes behind"));
    assert_eq!(
        check(mysql_replica("Yes", 0, "000009", 900)),
        behind("is still in an earlier file of the log")
    );
    assert_eq!(check(mysql_replica("Connecting", 0, "000010", 400)), behind("does not follow its primary"));
    assert_eq!(check(String::new()), behind("does not follow its primary"));
}

#[test]
fn an_sql_error_is_reported_with_its_number_but_not_its_text() {
    let state = "has stopped at the error 1062".to_owned();
    let reading = mysql::parse(&mysql_replica("Yes", 1062, "000010", 400), Role::Replica);
    assert_eq!(reading, Ok(Reading::Stopped { state, needs_repair: true }));
}

#[test]
fn a_receiver_needs_a_repair_only_after_an_error_of_its_own() {
    for (running, errno, expected) in [
        ("No", 1236, true),
        ("No", 1595, true),
        ("Connecting", 2003, false),
        ("No", 2013, false),
        ("No", 0, false),
    ] {
        let status = format!("Last_IO_Errno: {errno}\n{}", mysql_replica(running, 0, "000010", 400));
        let Ok(Reading::Stopped { needs_repair, .. }) = mysql::parse(&status, Role::Replica) else {
            panic!("{status}")
        };
        assert_eq!(needs_repair, expected, "{status}");
    }
}

#[test]
fn a_standby_must_stream_on_the_timeline_of_this_primary() {
    let primary = postgres::parse("primary|77|3|5000\n").unwrap();
    let check = |row: &str| compare(&primary, &postgres::parse(row).unwrap());
    assert_eq!(check("streaming|77|3|5000\n"), Comparison::CaughtUp);
    assert_eq!(check("streaming|77|3|4000\n"), behind("is 1000 bytes behind"));
    assert_eq!(check("streaming|77|2|9000\n"), behind("does not follow this primary"));
    assert_eq!(check("|77||5000\n"), behind("does not stream from its primary"));
}

#[test]
fn each_volume_of_a_secondary_must_be_up_to_date_for_the_primary() {
    let check = |primary: &str, id: &str| {
        let secondary = drbd::parse(&format!("r0 {id} role:Secondary\n  disk:UpToDate\n"), "N2.example.com");
        compare(&drbd::parse(primary, "n1").unwrap(), &secondary.unwrap())
    };
    assert_eq!(check(DRBD_8, ""), Comparison::CaughtUp);
    assert_eq!(check(DRBD_9, "node-id:2"), Comparison::CaughtUp);
    assert_eq!(check(DRBD_9, "node-id:3"), behind("has a disk in the state Inconsistent"));
    assert_eq!(check(DRBD_9, "node-id:4"), behind("is not connected to its primary"));
    assert_eq!(
        check(&DRBD_8.replace("Connected", "StandAlone"), ""),
        behind("is not connected to its primary")
    );
}

#[test]
fn a_diskless_client_needs_a_peer_with_the_data_and_a_failed_disk_is_no_client() {
    let status = |own: &str, id: u8, peer: &str| {
        let text = format!("r0 node-id:{}\n  disk:{own}\n  x node-id:{id}\n    peer-disk:{peer}\n", 3 - id);
        drbd::parse(&text, "host").unwrap()
    };
    let (client, primary) = ("Diskless client:yes", status("UpToDate", 2, "Diskless peer-client:yes"));
    assert_eq!(compare(&primary, &status(client, 1, "UpToDate")), Comparison::CaughtUp);
    assert!(matches!(compare(&primary, &status(client, 1, "Outdated")), Comparison::Behind(_)));
    let failed = status("Diskless client:no", 1, "UpToDate");
    assert_eq!(compare(&primary, &failed), behind("has a disk in the state Diskless"));
    let with_disk = status("UpToDate", 1, "Diskless peer-client:yes");
    assert_eq!(compare(&status(client, 2, "UpToDate"), &with_disk), Comparison::CaughtUp);
}

#[test]
fn gtid_sets_prove_that_nothing_was_skipped() {
    let check = |mode: &str, set: &str| {
        let primary = format!("Value: {mode}\n{MYSQL_PRIMARY}Executed_Gtid_Set: a-1:1-9,\nb-2:1-3:tag:1-2\n");
        let replica = format!("{}Executed_Gtid_Set: {set}\n", mysql_replica("Yes", 0, "000010", 400));
        compare(
            &mysql::parse(&primary, Role::Primary).unwrap(),
            &mysql::parse(&replica, Role::Replica).unwrap(),
        )
    };
    let all = "a-1:1-12,\nb-2:1-3:tag:1-2,\nc-3:7";
    assert_eq!(check("ON", all), Comparison::Complete);
    for lacking in ["a-1:1-4:6-9,\nb-2:1-3:tag:1-2", "a-1:1-9,\nb-2:1-3", "a-1:1-9", ""] {
        assert!(matches!(check("ON", lacking), Comparison::Gap(_)), "{lacking}");
    }
    assert_eq!(check("ON_PERMISSIVE", all), Comparison::CaughtUp);
    assert_eq!(check("ON", "a-1:1-x"), Comparison::CaughtUp);
    let needed = "a-1:1-12,b-2:1-3:tag:1-20";
    for length in 0..needed.len() {
        assert_ne!(gtids::contains(&needed[..length], needed), Some(true), "{length}");
    }
}

#[test]
fn a_parameter_overrides_the_default_of_the_agent_unless_it_is_empty() {
    let pairs = |pairs: [(&str, &str); 3]| pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let defaults = pairs([("socket", "/a"), ("user", "root"), ("password", "")]);
    let parameters =
        Parameters::new(defaults.into_iter(), pairs([("socket", ""), ("user", "u"), ("x", "")]).into());
    assert_eq!(
        ["socket", "user", "password"].map(|name| parameters.get(name)),
        [Some("/a"), Some("u"), None]
    );
    assert!(parameters.require("x").unwrap_err().contains("parameter x"));
}

#[test]
fn the_reason_is_not_the_query_that_the_client_repeats() {
    let denied = "ERROR 1227 (42000) at line 1: Access denied";
    assert_eq!(
        reason(&format!("mysql: --------------\nSHOW MASTER STATUS\n--------------\n\n{denied}")),
        denied
    );
    assert_eq!(reason("psql: error: no socket\n\tIs the server running?"), "psql: error: no socket");
}

#[test]
fn a_password_stays_one_value_of_the_option_file() {
    assert_eq!(mysql::password_file("a\"#\\\nb"), "[client]\npassword=\"a\\\"#\\\\\\nb\"\n");
}

#[test]
fn a_failed_query_is_not_known_unless_the_replica_has_stopped() {
    let failed = Reading::Failed("why".to_owned());
    assert_eq!(
        compare(&failed, &postgres::parse("streaming|1|1|1").unwrap()),
        Comparison::Failed("why".to_owned())
    );
    assert_eq!(compare(&failed, &stopped("has stopped")), behind("has stopped"));
}

/// Each answer is cut at every length, and has each of its characters replaced.
#[test]
fn a_damaged_answer_causes_no_panic_and_a_cut_one_never_catches_up() {
    type Parser = fn(&str, Role) -> Result<Reading, String>;
    let cases: [(Parser, &str, String); 4] = [
        (redis::parse, REDIS_PRIMARY, redis_replica("up", "aa", 499)),
        (mysql::parse, MYSQL_PRIMARY, mysql_replica("Yes", 0, "000010", 399)),
        (|row, _| postgres::parse(row), "primary|77|3|5000", "streaming|77|3|4999".to_owned()),
        (|status, _| drbd::parse(status, "n3"), DRBD_9, DRBD_9.replace("node-id:1", "node-id:3")),
    ];
    for (parse, primary, lagging) in cases {
        let primary = parse(primary, Role::Primary).unwrap();
        for (head, tail) in (0..lagging.len()).map(|length| lagging.split_at(length)) {
            let check =
                |answer: &str| parse(answer, Role::Replica).map(|replica| compare(&primary, &replica));
            assert_ne!(check(head), Ok(Comparison::CaughtUp), "{head}");
            for other in ["", ":", "|", "\n", "é", "99999999999999999999"] {
                let _ = check(&format!("{head}{other}{}", &tail[1..]));
            }
        }
    }
}
