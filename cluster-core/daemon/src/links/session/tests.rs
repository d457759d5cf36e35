//! Tests the handshake, replay protection, and changes of the authkey.

use super::*;

fn secret(key: &str) -> Secret {
    Secret::new(key.as_bytes(), true)
}

/// A node in the cluster of the nodes 1, 2 and 3. Its salt and its challenges count up from `seed`.
fn sessions_of(id: NodeId, incarnation: u64, key: &str, seed: u8) -> Sessions {
    let mut next = [seed; 16];
    let random = Box::new(move || {
        let carry = next.iter().position(|byte| *byte != 255).unwrap_or(0);
        next[carry] = next[carry].wrapping_add(1);
        next
    });
    Sessions::new(id, incarnation, "c", [1, 2, 3], secret(key), random)
}

/// Node 1 in its incarnation 10, and node 2 in its incarnation 20, before their handshake.
fn two_nodes(key: &str) -> (Sessions, Sessions) {
    (sessions_of(1, 10, key, 10), sessions_of(2, 20, key, 20))
}

/// Delivers packets between two nodes until the handshake has ended. Returns all packets.
fn handshake(now_ms: u64, a: &mut Sessions, b: &mut Sessions) -> Vec<Vec<u8>> {
    let mut packets = Vec::new();
    let mut in_flight: Vec<Vec<u8>> = Vec::new();
    let (a_id, b_id) = (a.id, b.id);
    for (from, to) in [(&mut *a, b_id), (&mut *b, a_id)] {
        in_flight
            .extend(from.hellos(now_ms).into_iter().filter(|(id, _)| *id == to).map(|(_, packet)| packet));
    }
    while let Some(packet) = in_flight.pop() {
        let receiver = Header::read(&packet).unwrap().receiver;
        let opened = if receiver == a_id { a.open(now_ms, &packet) } else { b.open(now_ms, &packet) };
        packets.push(packet);
        in_flight.extend(opened.unwrap().reply);
        assert!(packets.len() < 20, "handshake does not end");
    }
    packets
}

#[test]
fn packets_flow_after_the_handshake() {
    let (mut a, mut b) = two_nodes("k");
    assert_eq!(a.seal(2, Kind::Data, b"early"), None);
    handshake(0, &mut a, &mut b);
    assert_eq!((a.incarnation_of(2), b.incarnation_of(1)), (Some(20), Some(10)));
    for n in 0..10_000_u32 {
        let packet = a.seal(2, Kind::Data, &n.to_be_bytes()).unwrap();
        let opened = b.open(1, &packet).unwrap();
        assert_eq!((opened.from, opened.kind, opened.body), (1, Kind::Data, n.to_be_bytes().to_vec()));
    }
}

#[test]
fn only_a_peer_without_a_session_gets_hellos() {
    let (mut a, mut b) = two_nodes("k");
    handshake(0, &mut a, &mut b);
    let packet = b.seal(1, Kind::Heartbeat, b"").unwrap();
    a.open(1, &packet).unwrap();
    assert_eq!(a.hellos(1000).iter().map(|(id, _)| *id).collect::<Vec<_>>(), [3]);
    assert!(b.hello_deadline().is_some());
    assert!(a.hellos(1001).is_empty());
    a.resend_hellos();
    assert_eq!(a.hellos(1001).len(), 1, "a hello is due at once after an address is resolved");
}

#[test]
fn a_handshake_survives_loss() {
    let (mut a, mut b) = two_nodes("k");
    let mut random = 12_345_u32;
    let mut now = 0;
    while a.incarnation_of(2).is_none() || b.incarnation_of(1).is_none() {
        now += 10;
        assert!(now < 5_000, "no handshake");
        let mut in_flight: Vec<(u32, Vec<u8>)> = a.hellos(now);
        in_flight.extend(b.hellos(now));
        while let Some((to, packet)) = in_flight.pop() {
            // A linear congruential generator, so that the losses are the same in every run.
            random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            // Two of three are lost.
            if !(random >> 16).is_multiple_of(3) {
                continue;
            }
            let (receiver, other) = if to == 1 { (&mut a, 2) } else { (&mut b, 1) };
            if let Ok(Opened { reply: Some(reply), .. }) = receiver.open(now, &packet) {
                in_flight.push((other, reply));
            }
        }
    }
}

#[test]
fn reordered_packets_are_accepted_and_replayed_ones_are_not() {
    let (mut a, mut b) = two_nodes("k");
    handshake(0, &mut a, &mut b);
    let packets: Vec<_> = (0..100).map(|_| a.seal(2, Kind::Heartbeat, b"x").unwrap()).collect();
    for packet in packets.iter().rev() {
        b.open(1, packet).unwrap();
    }
    for packet in &packets {
        assert_eq!(b.open(1, packet), Err(Dropped::Replay));
    }
    for _ in 0..5_000 {
        let packet = a.seal(2, Kind::Heartbeat, b"x").unwrap();
        b.open(1, &packet).unwrap();
    }
    assert_eq!(b.open(1, &packets[0]), Err(Dropped::Replay));
    assert_eq!(b.dropped()[&Dropped::Replay], 101);
}

/// Recorded packets are replayed to a restarted receiver and to the sender, before and after the new handshake.
#[test]
fn packets_of_an_earlier_incarnation_have_no_effect() {
    let (mut a, mut b1) = two_nodes("k");
    let mut recorded = handshake(0, &mut a, &mut b1);
    recorded.push(a.seal(2, Kind::Data, b"stop everything").unwrap());
    recorded.push(a.seal(2, Kind::Heartbeat, b"alive").unwrap());
    recorded.push(b1.seal(1, Kind::Data, b"of b1").unwrap());

    let mut b2 = sessions_of(2, 21, "k", 90);
    let replay = |to: &mut Sessions, now: u64| {
        for packet in &recorded {
            if let Ok(opened) = to.open(now, packet) {
                assert_eq!(opened.kind, Kind::Hello);
                assert!(!opened.new_session);
            }
        }
    };
    replay(&mut b2, 5);
    assert_eq!(b2.incarnation_of(1), None);
    handshake(100, &mut a, &mut b2);
    assert_eq!((a.incarnation_of(2), b2.incarnation_of(1)), (Some(21), Some(10)));
    replay(&mut b2, 200);
    replay(&mut a, 200);
    assert_eq!((a.incarnation_of(2), b2.incarnation_of(1)), (Some(21), Some(10)));
    let packet = a.seal(2, Kind::Data, b"now").unwrap();
    assert_eq!(b2.open(201, &packet).unwrap().body, b"now");
    // The replaced b1 is rejected too, although its authkey is right and its counters are new.
    let late = b1.seal(1, Kind::Data, b"of b1").unwrap();
    assert_eq!(a.open(202, &late), Err(Dropped::OtherIncarnation));
}

#[test]
fn two_processes_that_claim_one_id_never_reuse_a_counter() {
    let mut a = sessions_of(1, 10, "k", 10);
    let (mut b1, mut b2) = (sessions_of(2, 20, "k", 20), sessions_of(2, 21, "k", 90));
    let mut seen = std::collections::BTreeSet::new();
    for round in 0..10 {
        for (index, b) in [&mut b1, &mut b2].into_iter().enumerate() {
            let now = round * 1000 + index as u64 * 500;
            // Drops the session, so that the process sends hellos again.
            b.peers.get_mut(&1).unwrap().session = None;
            handshake(now, &mut a, b);
            let packet = a.seal(2, Kind::Heartbeat, b"x").unwrap();
            assert!(seen.insert(Header::read(&packet).unwrap().counter));
            b.open(now, &packet).unwrap();
        }
    }
}

#[test]
fn foreign_packets_are_dropped_and_counted() {
    let (mut a, mut b) = two_nodes("k");
    handshake(0, &mut a, &mut b);
    let mut stranger = sessions_of(1, 10, "other key", 30);
    let hello = stranger.hellos(0).remove(0).1;
    assert_eq!(b.open(1, &hello), Err(Dropped::WrongKey));
    let packet = a.seal(2, Kind::Data, b"x").unwrap();
    assert_eq!(b.open(1, &packet[..40]), Err(Dropped::Truncated));
    assert_eq!(b.open(1, &packet[..packet.len() - 1]), Err(Dropped::WrongKey));
    assert_eq!(b.open(1, b"hello"), Err(Dropped::BadMagic));
    let header = Header::read(&packet).unwrap();
    let with_header = |header: Header| [&header.write()[..], &packet[HEADER_BYTES..]].concat();
    let other_cluster = with_header(Header { cluster: cluster_hash("other"), ..header });
    assert_eq!(b.open(1, &other_cluster), Err(Dropped::OtherCluster));
    let unknown_sender = with_header(Header { sender: 9, ..header });
    assert_eq!(b.open(1, &unknown_sender), Err(Dropped::UnknownSender));
    assert_eq!(a.open(1, &packet), Err(Dropped::UnknownSender), "a node's own packet is rejected");
    let mut third = sessions_of(3, 30, "k", 40);
    assert_eq!(third.open(1, &packet), Err(Dropped::OtherReceiver));
    assert_eq!(b.dropped().values().sum::<u64>(), 6);
    b.open(1, &packet).unwrap();
}

#[test]
fn replies_to_hellos_are_rate_limited() {
    let (mut a, mut b) = two_nodes("k");
    let hello = a.hellos(0).remove(0).1;
    let replies = (0..1000).filter(|n| b.open(n / 100, &hello).unwrap().reply.is_some()).count();
    assert!(replies <= 3, "{replies}");
}

fn assert_data_flows(a: &mut Sessions, b: &mut Sessions) {
    let (there, back) =
        (a.seal(b.id, Kind::Data, b"there").unwrap(), b.seal(a.id, Kind::Data, b"back").unwrap());
    assert_eq!(b.open(0, &there).unwrap().body, b"there");
    assert_eq!(a.open(0, &back).unwrap().body, b"back");
}

#[test]
fn the_authkey_changes_without_losing_a_packet() {
    let (mut a, mut b) = two_nodes("old");
    handshake(0, &mut a, &mut b);
    a.set_secret(secret("new"));
    assert_eq!(b.open(0, &a.probes(0)[0].1), Err(Dropped::NewerKey));
    assert_data_flows(&mut a, &mut b);

    b.offer_secret(secret("new"));
    assert_data_flows(&mut a, &mut b);
    assert!(*b.secret() == secret("old"), "an offer alone changes nothing");
    let [in_flight, late] = [(); 2].map(|()| a.seal(2, Kind::Data, b"old").unwrap());
    let reply = b.open(0, &a.probes(1000)[0].1).unwrap().reply.unwrap();
    assert!(*b.secret() == secret("new"));
    assert!(b.open(0, &in_flight).is_ok());
    a.open(0, &reply).unwrap();
    assert_data_flows(&mut a, &mut b);
    assert_eq!(a.on_former_key().chain(b.on_former_key()).count(), 0);
    assert_eq!(b.open(0, &late), Err(Dropped::WrongKey), "the former keys are gone");

    let mut stale = sessions_of(3, 30, "old", 30);
    assert_eq!(a.open(0, &stale.hellos(0)[0].1), Err(Dropped::WrongKey));
    handshake(2000, &mut a, &mut sessions_of(3, 31, "new", 40));
    assert_eq!(a.incarnation_of(3), Some(31));
}

#[test]
fn a_peer_that_restarts_with_the_offered_authkey_is_accepted() {
    let (mut a, mut b) = (sessions_of(1, 10, "old", 10), sessions_of(2, 20, "new", 20));
    a.offer_secret(secret("new"));
    let hello = b.hellos(0).remove(0).1;
    a.open(0, &hello).unwrap();
    handshake(100, &mut a, &mut b);
    assert_data_flows(&mut a, &mut b);
}

#[test]
fn an_authkey_that_one_node_lacks_keeps_the_link_up() {
    let (mut a, mut b) = two_nodes("old");
    handshake(0, &mut a, &mut b);
    for (now, key) in (0..).step_by(1000).zip(["1", "2", "3", "4", "5"]) {
        a.set_secret(secret(key));
        assert!(b.open(now, &a.probes(now)[0].1).is_err());
        assert_data_flows(&mut a, &mut b);
    }
    assert_eq!(Vec::from_iter(a.on_former_key()), [2]);
    a.set_secret(secret("old"));
    assert_eq!(a.on_former_key().count(), 0);
}

#[test]
fn another_boot_replaces_only_a_silent_session() {
    let machine = |id, incarnation, boot: u8| {
        let mut sessions = sessions_of(id, incarnation, "key", incarnation as u8);
        sessions.set_boot(Some([boot; 16]));
        sessions
    };
    let (mut peer, mut original, mut copy) = (machine(1, 10, 1), machine(2, 20, 2), machine(2, 30, 3));
    handshake(0, &mut peer, &mut original);
    let refusals = [1000, 2500, 4000].map(|now| {
        peer.open(now, &original.seal(1, Kind::Heartbeat, b"beat").unwrap()).unwrap();
        peer.open(now, &copy.hellos(now)[0].1).unwrap_err()
    });
    assert_eq!(refusals, [Dropped::OtherIncarnation, Dropped::OtherIncarnation, Dropped::Duplicate]);

    // A restarted process of the same boot does not wait.
    handshake(4100, &mut peer, &mut machine(2, 21, 2));
    assert_eq!(peer.incarnation_of(2), Some(21));
    handshake(6100, &mut peer, &mut copy);
    assert_eq!(peer.incarnation_of(2), Some(30));
}

#[test]
fn a_repeated_counter_does_not_repeat_the_key_stream() {
    let (mut a, mut b) = two_nodes("k");
    handshake(0, &mut a, &mut b);
    let [first, second] = [0, 1].map(|byte: u8| {
        // As after the restore of a snapshot.
        a.counter.store(100, Ordering::Relaxed);
        let packet = a.seal(2, Kind::Data, &[byte; 32]).unwrap();
        Vec::from_iter(packet[HEADER_BYTES..][..32].iter().map(|sealed| sealed ^ byte))
    });
    assert_ne!(first, second);
}

#[test]
fn the_same_authkey_and_salts_do_not_open_a_recorded_session() {
    let ((mut a, mut b), (mut same_a, mut same_b)) = (two_nodes("k"), two_nodes("k"));
    handshake(0, &mut a, &mut b);
    handshake(0, &mut same_a, &mut same_b);
    assert_eq!(same_b.open(0, &a.seal(2, Kind::Data, b"x").unwrap()), Err(Dropped::WrongKey));
}

/// Answers the hello of node 1 as node 2, with the fields of 0.5.0 and then `more`.
fn reply_manually(a: &mut Sessions, salt: Salt, more: &[u8]) -> Result<Opened, Dropped> {
    let key = |salt: &Salt| secret("k").key(&[salt], &[b"rhapsody link hello"]);
    let hello = a.hellos(0).remove(0).1;
    let header = Header::read(&hello).unwrap();
    let challenge = &key(&header.salt).open(&hello, header.counter).unwrap()[..16];
    let body = [&[1; 16], challenge, &header.salt, &[2; 16], more].concat();
    let header = Header { sender: 2, receiver: 1, salt, ..header };
    a.open(0, &key(&salt).seal(&header.write(), header.counter, &body))
}

#[test]
fn a_peer_of_0_5_0_gets_only_heartbeats() {
    let (mut a, salt) = (sessions_of(1, 10, "k", 10), [7; 16]);
    assert!(reply_manually(&mut a, salt, &[]).unwrap().new_session);
    assert!(a.seal(2, Kind::Data, b"x").is_none() && a.data_key(2).is_none());
    let from_peer = secret("k").key(&[&salt, &a.salt], &[b"rhapsody link session"]);
    for (counter, kind) in [(100, Kind::Heartbeat), (101, Kind::Data), (102, Kind::Call)] {
        let header = Header { sender: 2, receiver: 1, salt, counter, ..a.header(2, kind) };
        let dropped = a.open(0, &from_peer.seal(&header.write(), counter, b"x")).err();
        assert_eq!(dropped, (kind != Kind::Heartbeat).then_some(Dropped::OtherVersion));
    }
    a.set_secret(secret("new"));
    assert!(a.probes(0).is_empty());
    a.set_secret(secret("k"));
    let packet = a.seal(2, Kind::Heartbeat, b"x").unwrap();
    let key = secret("k").key(&[&a.salt, &salt], &[b"rhapsody link session"]);
    assert_eq!(key.open(&packet, Header::read(&packet).unwrap().counter).unwrap(), b"x");
    assert_eq!(Vec::from_iter(a.on_older_cipher()), [2]);

    let mut upgraded = sessions_of(2, 20, "k", 20);
    handshake(100, &mut a, &mut upgraded);
    assert_data_flows(&mut a, &mut upgraded);
    assert_eq!(a.on_older_cipher().count(), 0);
}

#[test]
fn a_newer_peer_gets_no_session_without_valid_shares() {
    let shares = [0; 96];
    for length in 0..=shares.len() {
        let (mut a, b) = two_nodes("k");
        assert!(reply_manually(&mut a, b.salt, &shares[..length]).is_err(), "{length}");
        assert_eq!(a.incarnation_of(2), None);
    }
}

/// Hellos are lost, repeated and reordered, while nodes restart or forget each other.
#[test]
fn both_ends_find_the_same_keys_after_any_disorder() {
    for seed in 0..200_u32 {
        let mut state = seed;
        let mut below = |limit: usize| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 16) as usize % limit
        };
        let mut nodes: [Sessions; 2] = two_nodes("k").into();
        let mut sent: [Vec<Vec<u8>>; 2] = Default::default();
        for step in 0..80 {
            let (now, side) = (u64::from(step) * 50, below(2));
            let (node, arriving) = (&mut nodes[side], &sent[1 - side]);
            match below(30) {
                0 => *node = sessions_of(node.id, 30 + now, "k", 30 + step),
                1 => {
                    node.set_peers([3]);
                    node.set_peers([1, 2, 3]);
                }
                2..8 => sent[side]
                    .extend(node.hellos(now).into_iter().filter(|(to, _)| *to != 3).map(|(_, hello)| hello)),
                _ => {
                    let hello = arriving.iter().rev().nth(below(3));
                    let reply = hello.and_then(|hello| node.open(now, hello).unwrap().reply);
                    sent[side].extend(reply);
                }
            }
        }
        let [a, b] = &mut nodes;
        handshake(5000, a, b);
        assert_data_flows(a, b);
    }
}
