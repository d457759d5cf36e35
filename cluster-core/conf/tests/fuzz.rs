//! Fuzzes the parser with damaged files. It runs for one second, or for `RHAPSODY_FUZZ_SECONDS`.

use rhapsody_conf::Conf;
use std::time::{Duration, Instant};

const SEED: &str = "# c\ntotem {\n version: 2\n cluster_name: c\n token: 1000\n interface {\n  linknumber: 0\n  mcastport: 5405\n }\n}\n\
nodelist {\n node {\n  ring0_addr: a\n  name: a\n  nodeid: 1\n }\n}\nquorum {\n provider: corosync_votequorum\n \
two_node: 0\n device {\n  model: net\n  net {\n   host: q\n  }\n }\n}\n";

#[test]
fn broken_bytes() {
    let seconds = std::env::var("RHAPSODY_FUZZ_SECONDS").ok().and_then(|s| s.parse().ok()).unwrap_or(1);
    let end = Instant::now() + Duration::from_secs(seconds);
    let mut seed = 0;
    while Instant::now() < end {
        seed += 1;
        let mut random = fastrand::Rng::with_seed(seed);
        let mut bytes = SEED.as_bytes().to_vec();
        for _ in 0..1 + random.usize(..6) {
            let at = random.usize(..bytes.len());
            match random.usize(..4) {
                0 => bytes[at] = random.u8(..),
                1 => bytes.insert(at, b"{}:#\n 0-\r\0"[random.usize(..10)]),
                2 => {
                    let line = bytes[at..].split(|b| *b == b'\n').next().unwrap_or(b"").to_vec();
                    bytes.splice(at..at, line);
                }
                _ => {
                    bytes.remove(at);
                    bytes.push(b'\n');
                }
            }
        }
        let text = String::from_utf8_lossy(&bytes);
        let Ok(mut conf) = Conf::parse(&text) else { continue };
        conf.check();
        conf.settings();
        conf.witness();
        conf.set("totem", "token", "5");
        conf.root_mut().add_section("nodelist").add_section("node").set("name", "x");
        let again = Conf::parse(&conf.to_text()).unwrap_or_else(|e| panic!("seed {seed}: {e}\n{text}"));
        assert_eq!(again.get("totem", "token"), Some("5"), "seed {seed}");
    }
}
