//! Tracks whether a peer is connected in both directions.

/// The direction of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    /// From this host to the peer.
    Out,
    /// From the peer to this host.
    In,
}

/// A connectivity change to report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    /// Both connections are up.
    Connected,
    /// One connection went down. The later loss of the other is not reported.
    Lost,
}

/// One peer's connection state.
#[derive(Debug, Clone, Default)]
pub(super) struct Presence {
    is_out_up: bool,
    is_in_up: bool,
    is_present: bool,
}

impl Presence {
    /// Records the state of one direction's connection.
    pub(super) fn note(&mut self, way: Direction, is_up: bool) -> Option<Change> {
        match way {
            Direction::Out => self.is_out_up = is_up,
            Direction::In => self.is_in_up = is_up,
        }
        let is_present = self.is_out_up && self.is_in_up;
        let was_present = std::mem::replace(&mut self.is_present, is_present);
        match (was_present, is_present) {
            (false, true) => Some(Change::Connected),
            (true, false) => Some(Change::Lost),
            (true, true) | (false, false) => None,
        }
    }

    /// Returns whether one direction's connection is up.
    pub(super) fn is_up(&self, way: Direction) -> bool {
        match way {
            Direction::Out => self.is_out_up,
            Direction::In => self.is_in_up,
        }
    }

    /// Returns whether both connections are up.
    pub(crate) fn is_present(&self) -> bool {
        self.is_present
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_is_lost_once_and_there_again_when_both_ways_are() {
        let mut presence = Presence::default();
        for (way, is_up, expected) in [
            (Direction::Out, true, None),
            (Direction::Out, false, None),
            (Direction::In, true, None),
            (Direction::Out, true, Some(Change::Connected)),
            (Direction::In, false, Some(Change::Lost)),
            (Direction::Out, false, None),
            (Direction::Out, true, None),
            (Direction::In, true, Some(Change::Connected)),
            (Direction::In, true, None),
            (Direction::Out, false, Some(Change::Lost)),
            (Direction::Out, true, Some(Change::Connected)),
        ] {
            assert_eq!(presence.note(way, is_up), expected, "{way:?} {is_up}");
            assert_eq!(
                presence.is_present(),
                presence.is_up(Direction::In) && presence.is_up(Direction::Out)
            );
        }
    }
}
