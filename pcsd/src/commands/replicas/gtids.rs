//! MySQL's sets of global transaction ids, such as `UUID:1-5:9,UUID:1-3:TAG:1-2`.

/// A server's UUID with a tag, and the first and the last number.
type Interval<'a> = ((&'a str, &'a str), u64, u64);

fn intervals(set: &str) -> Option<Vec<Interval<'_>>> {
    let mut intervals = Vec::new();
    for of_server in set.split(',').map(str::trim).filter(|text| !text.is_empty()) {
        let (uuid, parts) = of_server.split_once(':')?;
        let mut tag = "";
        for part in parts.split(':') {
            if part.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_') {
                tag = part;
            } else {
                let (first, last) = part.split_once('-').unwrap_or((part, part));
                intervals.push(((uuid, tag), first.parse().ok()?, last.parse().ok()?));
            }
        }
    }
    Some(intervals)
}

/// Whether `set` has every transaction of `other`. It is `None` if one of them cannot be read.
pub fn contains(set: &str, other: &str) -> Option<bool> {
    let own = intervals(set)?;
    // The server merges adjacent intervals, so one interval must cover each.
    Some(intervals(other)?.iter().all(|(source, first, last)| {
        own.iter().any(|(own_source, from, to)| own_source == source && from <= first && last <= to)
    }))
}
