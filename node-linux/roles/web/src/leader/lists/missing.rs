//! The ids of the items that a list lacks. As strings, those of the longest list would take 140 MB.

/// Ids, in no order.
#[derive(Default)]
pub(super) struct Missing {
    /// Those of 32 hexadecimal digits, as feeds make them.
    packed: Vec<u128>,
    /// Those that another program has stored under the feed's name.
    others: Vec<String>,
}

impl Missing {
    pub(super) fn add(&mut self, id: String) {
        match u128::from_str_radix(&id, 16) {
            Ok(number) if unpacked(number) == id => self.packed.push(number),
            _ => self.others.push(id),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.packed.len() + self.others.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Removes and returns up to `count` ids.
    pub(super) fn take(&mut self, count: usize) -> Vec<String> {
        let mut ids = self.others.split_off(self.others.len().saturating_sub(count));
        let rest = self.packed.len().saturating_sub(count - ids.len());
        ids.extend(self.packed.drain(rest..).map(unpacked));
        // The ids may move to another list, and must not take their memory twice.
        self.packed.shrink_to_fit();
        ids
    }
}

fn unpacked(number: u128) -> String {
    format!("{number:032x}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_id_comes_back_as_it_was_spelt() {
        let ids = ["0a".repeat(16), "0A".repeat(16), "a".to_owned(), "ff".repeat(16), "x".to_owned()];
        let mut missing = Missing::default();
        ids.iter().for_each(|id| missing.add(id.clone()));
        let steps = [missing.take(2), missing.take(2), missing.take(2)];
        assert_eq!(steps.each_ref().map(Vec::len), [2, 2, 1]);
        assert!(missing.is_empty() && ids.iter().all(|id| steps.concat().contains(id)));
    }
}
