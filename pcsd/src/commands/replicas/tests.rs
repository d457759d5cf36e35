use super::*;

const REDIS_PRIMARY: &str =
    "# Replication\r\nrole:master\r\nmaster_replid:aa\r\nmaster_replid2:bb\r\nmaster_repl_offset:500\r\n";
const MYSQL_PRIMARY: &str =
    "*** 1. row ***\nServer_Id: 1\n*** 1. row ***\n    File: db.bin.000010\nPosition: 400\n";
const DRBD_8: &str = "r0 role:Primary\n  disk:UpToDate\n  peer role:Secondary\n    replication:Established peer-disk:UpToDate\n";
const DRBD_9: &str = "r0 role:Primary\n  volume:0 disk:UpToDate\n  volume:1 disk:UpToDate\n  \
    n2 role:Secondary\n    volume:0 peer-disk:UpToDate\n    volume:1 peer-disk:UpToDate\n  \
    n3 role:Secondary\n    volume:0 peer-disk:UpToDate\n    volume:1 replication:SyncSource peer-disk:Inconsistent done:3.5\n  \
    n4 connection:Connecting\n";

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
    let check = |primary: &str, host: &str| {
        let secondary = drbd::parse("r0 role:Secondary\n  disk:UpToDate\n", host).unwrap();
        compare(&drbd::parse(primary, "n1").unwrap(), &secondary)
    };
    assert_eq!(check(DRBD_8, "n2"), Comparison::CaughtUp);
    assert_eq!(check(DRBD_9, "n2"), Comparison::CaughtUp);
    assert_eq!(check(DRBD_9, "n3"), behind("has a disk in the state Inconsistent"));
    assert_eq!(check(DRBD_9, "n4"), behind("is not connected to its primary"));
    let alone = "r0 role:Primary\n  disk:UpToDate\n  peer connection:StandAlone\n";
    assert_eq!(check(alone, "n2"), behind("is not connected to its primary"));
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
        (|status, _| drbd::parse(status, "n3"), DRBD_9, DRBD_9.to_owned()),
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
