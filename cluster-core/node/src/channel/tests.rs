//! Tests of the channel over lossy, narrow and stalled links.

use super::*;

fn connected() -> (Channel, Channel) {
    let (mut a, mut b) = (Channel::new(10), Channel::new(20));
    a.set_peer(20);
    b.set_peer(10);
    (a, b)
}

/// Exchanges packets until `until`, and returns the messages that `b` receives. `loss` percent are lost, some are
/// duplicated, and all are delayed by up to 30 ms.
fn carry(a: &mut Channel, b: &mut Channel, loss: u64, seed: u64, until: u64) -> Vec<Vec<u8>> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut in_transit: Vec<(u64, bool, Vec<u8>)> = Vec::new();
    let mut got = Vec::new();
    for now in 0..until {
        let mut due: Vec<_> = in_transit.extract_if(.., |p| p.0 <= now).collect();
        if rng.u64(..2) == 0 {
            due.reverse();
        }
        for (_, to_b, bytes) in due {
            assert!(bytes.len() <= DATAGRAM_MAX);
            if to_b {
                got.extend(b.receive(now, &bytes));
            } else {
                a.receive(now, &bytes);
            }
        }
        for (to_b, packets) in [(true, a.poll(now)), (false, b.poll(now))] {
            for bytes in packets {
                if rng.u64(..100) >= loss {
                    in_transit.push((now + 1 + rng.u64(..30), to_b, bytes.clone()));
                    if rng.u64(..10) == 0 {
                        in_transit.push((now + 1 + rng.u64(..60), to_b, bytes));
                    }
                }
            }
        }
    }
    got
}

#[test]
fn messages_arrive_once_and_in_order_despite_loss() {
    for seed in 0..20 {
        let (mut a, mut b) = connected();
        let sent: Vec<Vec<u8>> = (0..50u8).map(|i| vec![i; 1 + usize::from(i) * 211]).collect();
        for m in &sent {
            a.send(m).unwrap();
        }
        assert_eq!(carry(&mut a, &mut b, 30, seed, 30_000), sent, "seed {seed}");
        assert_eq!((a.backlog_bytes(), a.deadline()), (0, None));
    }
}

#[test]
fn earlier_incarnation_is_ignored() {
    let (mut a, mut b) = connected();
    a.send(b"old").unwrap();
    let old = a.poll(0);
    let mut restarted = Channel::new(21);
    restarted.set_peer(10);
    assert!(restarted.receive(1, &old[0]).is_empty());
    b.set_peer(11);
    assert!(b.receive(1, &old[0]).is_empty());
    assert_eq!((restarted.counters.stale, b.counters.stale), (1, 1));
}

#[test]
fn reset_drops_unsent_messages() {
    let (mut a, mut b) = connected();
    a.send(b"lost").unwrap();
    let old = a.poll(0);
    a.reset();
    a.send(b"new").unwrap();
    let new = a.poll(1);
    assert_eq!(b.receive(2, &new[0]), vec![b"new".to_vec()]);
    assert!(b.receive(3, &old[0]).is_empty());
}

#[test]
fn garbage_is_counted_and_ignored() {
    let (mut a, _) = connected();
    for junk in [&b""[..], &[9, 9], &[1], &[1, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255]] {
        assert!(a.receive(0, junk).is_empty());
    }
    assert_eq!(a.counters.stale, 4);
}

#[test]
fn the_send_queue_is_bounded() {
    let (mut a, _) = connected();
    let big = vec![0; 60 << 20];
    a.send(&big).unwrap();
    a.send(&big).unwrap();
    assert_eq!(a.send(&big), Err(Full));
}

#[test]
fn a_narrow_link_is_filled_but_not_flooded() {
    const BYTES_PER_MS: u64 = 64;
    for queue_ms in [60, 200, 10_000] {
        let (mut a, mut b) = connected();
        a.send(&vec![7; 300_000]).unwrap();
        let mut queue: Vec<(u64, Vec<u8>)> = Vec::new();
        let (mut dropped, mut longest_wait) = (0, 0);
        // The link alone needs about 5 s.
        for now in 0..6500 {
            for bytes in a.poll(now) {
                let free_at = queue.last().map_or(now, |(at, _)| *at);
                longest_wait = longest_wait.max(free_at - now);
                if free_at - now > queue_ms {
                    dropped += 1;
                } else {
                    queue.push((free_at + bytes.len() as u64 / BYTES_PER_MS, bytes));
                }
            }
            queue.extract_if(.., |(at, _)| *at <= now).for_each(|(_, bytes)| drop(b.receive(now, &bytes)));
            b.poll(now).iter().for_each(|bytes| drop(a.receive(now, bytes)));
        }
        assert_eq!(a.backlog_bytes(), 0, "{queue_ms}");
        assert!(dropped < a.counters.sent / 5 && longest_wait < 400, "{queue_ms}: {dropped} {longest_wait}");
    }
}

#[test]
fn a_stalled_receiver_gets_only_probes() {
    let (mut a, mut b) = connected();
    (0..500).for_each(|_| a.send(&[1; 100]).unwrap());
    let mut waiting: Vec<_> = (0..1000).flat_map(|now| a.poll(now)).collect();
    for now in 1000..1100 {
        for bytes in std::mem::take(&mut waiting) {
            b.receive(now, &bytes);
            b.poll(now).iter().for_each(|bytes| drop(a.receive(now, bytes)));
            waiting.extend(a.poll(now));
        }
    }
    assert!(a.backlog_bytes() == 0 && a.counters.resent <= 6, "{:?}", a.counters);
}

#[test]
fn a_short_message_overtakes_only_a_backlog() {
    let (mut a, mut b) = connected();
    assert!(!a.overtake(b"first"));
    a.send(&vec![0; 100_000]).unwrap();
    assert!(a.overtake(b"first"));
    assert_eq!(b.receive(0, &a.poll(0)[0]), [b"first"]);
}
