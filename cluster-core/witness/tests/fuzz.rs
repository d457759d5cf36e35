//! The format, and both state machines under broken messages. RHAPSODY_FUZZ_SECONDS=N continues for N seconds.

use crate::site::{FIRST, Site, settings};
use fastrand::Rng;
use rhapsody_witness::message::{BYTES_MAX, Decoder, Kind, Message, NODES_MAX, Vote};
use rhapsody_witness::server::Server;
use rhapsody_witness::{Need, Position, TieBreaker};
use std::time::{Duration, Instant};

fn seeds(least: u64) -> impl Iterator<Item = u64> {
    let seconds = std::env::var("RHAPSODY_FUZZ_SECONDS").ok().and_then(|text| text.parse().ok()).unwrap_or(0);
    let end = Instant::now() + Duration::from_secs(seconds);
    (0..).take_while(move |seed| *seed < least || Instant::now() < end)
}

fn decode(bytes: &[u8]) -> Result<Option<Message>, String> {
    let mut decoder = Decoder::default();
    decoder.push(bytes);
    decoder.next_message(BYTES_MAX)
}

fn damage(random: &mut Rng, bytes: &mut Vec<u8>) {
    let at = random.usize(..bytes.len());
    match random.u8(..5) {
        0 => bytes[at] = random.u8(..),
        1 => bytes[at] = random.u8(..24),
        2 => bytes[at..].iter_mut().take(8).for_each(|byte| *byte = 0xff),
        3 => bytes.truncate(at),
        _ => bytes.extend_from_within(..),
    }
}

#[test]
fn the_layout_and_the_limits_are_those_of_the_protocol() {
    let vote = Message { ring: Some((7, 2)), vote: Some(Vote::Yes), ..Message::new(Kind::VoteInfo) };
    assert_eq!(vote.encode(), b"\0\x0e\0\0\0\x15\0\x0d\0\x0c\0\0\0\x02\0\0\0\0\0\0\0\x07\0\x13\0\x01\x01");
    assert_eq!(
        decode(b"\0\x08\0\0\0\x05\x77\x77\0\x01x"),
        Ok(Some(Message::new(Kind::Echo))),
        "an unknown option"
    );
    assert!(decode(b"\0\x08\0\0\x80\0").is_err(), "a length is refused before its data arrives");
    assert!(decode(&Message { nodes: vec![1; NODES_MAX + 1], ..vote }.encode()).is_err());
}

#[test]
fn messages_survive_any_fragmentation() {
    for seed in seeds(2000) {
        let random = &mut Rng::with_seed(seed);
        let message = Message {
            sequence: random.bool().then(|| random.u32(..)),
            cluster: random.bool().then(|| (0..random.usize(1..40)).map(|_| random.char(..)).collect()),
            known_options: random.bool().then(|| (0..random.usize(..9)).map(|_| random.u16(..)).collect()),
            tie_breaker: random.bool().then(|| TieBreaker::Node(random.u32(..))),
            position: random
                .bool()
                .then(|| Position { since: (random.u64(..), random.u32(..)), revision: FIRST }),
            nodes: (0..random.usize(..9)).map(|_| random.u32(..)).collect(),
            ..Message::new(random.choice([Kind::Hello, Kind::NodeList, Kind::Record]).unwrap())
        };
        let (mut bytes, mut decoder, mut read) = (message.encode(), Decoder::default(), Vec::new());
        for piece in bytes.repeat(2).chunks(random.usize(1..200)) {
            decoder.push(piece);
            read.extend(std::iter::from_fn(|| decoder.next_message(BYTES_MAX).unwrap()));
        }
        assert_eq!(read, [message.clone(), message], "seed {seed}");
        damage(random, &mut bytes);
        if let Ok(Some(other)) = decode(&bytes) {
            assert_eq!(decode(&other.encode()), Ok(Some(other)), "seed {seed}");
        }
    }
}

#[test]
fn both_ends_recover_from_broken_messages() {
    for seed in seeds(100) {
        let (mut site, mut random) = (Site::new(Server::new(0, []), 2, &settings()), Rng::with_seed(seed));
        site.mangle = Some(Box::new(move |bytes| {
            if random.u8(..10) == 0 {
                damage(&mut random, bytes);
            }
        }));
        for _ in 0..10 {
            site.split(&[&[1], &[2]]);
            site.client(1).record(FIRST);
            site.form(&[1, 2], Need::Redundant);
            site.run(500);
        }
        site.mangle = None;
        // A damaged handshake may have been valid, for another node or cluster.
        site.replace_server(Server::new(site.now, site.disk.clone()));
        site.run(4000);
        assert_eq!(site.holders(), [1, 2], "seed {seed}");
    }
}
