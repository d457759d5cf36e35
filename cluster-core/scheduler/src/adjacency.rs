//! Compact adjacency lists, for the graphs over steps and resources.

/// A list of values for each small integer key, stored in two allocations.
pub struct Adjacency<T> {
    /// For each key, the position of its first value. A last entry marks the end of `values`.
    starts: Vec<u32>,
    values: Vec<T>,
}

impl<T: Copy> Adjacency<T> {
    /// Groups the values by key. Each list keeps the order in which its values are given.
    pub fn new(key_count: usize, pairs: impl Iterator<Item = (usize, T)> + Clone) -> Adjacency<T> {
        // A counting sort: count the values of each key, and sum up the counts to get the starts.
        let mut starts = vec![0_u32; key_count + 1];
        pairs.clone().for_each(|(key, _)| starts[key + 1] += 1);
        for key in 0..key_count {
            starts[key + 1] += starts[key];
        }
        // Any value serves as a filler, because every position is overwritten below.
        let mut values = match pairs.clone().next() {
            Some((_, filler)) => vec![filler; starts[key_count] as usize],
            None => Vec::new(),
        };
        let mut next_position = starts.clone();
        for (key, value) in pairs {
            values[next_position[key] as usize] = value;
            next_position[key] += 1;
        }
        Adjacency { starts, values }
    }

    /// The values of one key.
    pub fn get(&self, key: usize) -> &[T] {
        &self.values[self.starts[key] as usize..self.starts[key + 1] as usize]
    }
}
