//! Load shedding for the commands queued in a group.
//!
//! A group runs one command at a time. Under overload, a plain FIFO queue starts every command just
//! before its deadline, so all of them time out. This queue therefore tracks waiting times, and the
//! task rejects commands that would be late as `overloaded` before they run.

use bookshop_replica::event::CommandId;
use std::collections::VecDeque;
use std::time::Duration;

struct QueuedCommand {
    id: CommandId,
    arrived: Duration,
    /// When the command has used three quarters of its time. The rest is reserved for running and
    /// committing it.
    late_at: Duration,
}

/// The commands that have not started, oldest first.
#[derive(Default)]
pub(super) struct Queue(VecDeque<QueuedCommand>);

impl Queue {
    /// Returns how long the oldest command has waited. Commands for which `is_open` is false have
    /// already received a response without running.
    pub(super) fn delay(&mut self, now: Duration, is_open: impl Fn(CommandId) -> bool) -> Duration {
        while self.0.pop_front_if(|queued| !is_open(queued.id)).is_some() {}
        let oldest = self.0.front();
        oldest.map_or(Duration::ZERO, |queued| now.saturating_sub(queued.arrived))
    }

    /// Adds a command, unless the queue's `delay` exceeds half of its remaining time. Returns
    /// whether it was added.
    pub(super) fn enter(
        &mut self,
        id: CommandId,
        now: Duration,
        deadline: Duration,
        delay: Duration,
    ) -> bool {
        let time = deadline.saturating_sub(now);
        let is_admitted = delay <= time / 2;
        if is_admitted {
            self.0.push_back(QueuedCommand {
                id,
                arrived: now,
                late_at: deadline.saturating_sub(time / 4),
            });
        }
        is_admitted
    }

    /// Dequeues `id` and all older commands, which have had their turn. Returns its waiting time if
    /// it is too late to start.
    pub(super) fn begin(&mut self, id: CommandId, now: Duration) -> Option<Duration> {
        while self.0.pop_front_if(|queued| queued.id < id).is_some() {}
        let queued = self.0.pop_front_if(|queued| queued.id == id)?;
        (now > queued.late_at).then(|| now.saturating_sub(queued.arrived))
    }

    /// Removes the commands that are too late to start, and returns them with their waiting times.
    pub(crate) fn take_late(&mut self, now: Duration) -> Vec<(CommandId, Duration)> {
        let mut late = Vec::new();
        self.0.retain(|queued| {
            let is_late = now > queued.late_at;
            if is_late {
                late.push((queued.id, now.saturating_sub(queued.arrived)));
            }
            !is_late
        });
        late
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// Offers a command with a one-second timeout.
    fn offer(queue: &mut Queue, id: u64, now_ms: u64) -> bool {
        let delay = queue.delay(ms(now_ms), |_| true);
        queue.enter(CommandId(id), ms(now_ms), ms(now_ms + 1_000), delay)
    }

    #[test]
    fn a_command_is_refused_while_the_oldest_has_waited_half_of_its_time() {
        let mut queue = Queue::default();
        assert!(offer(&mut queue, 0, 0) && offer(&mut queue, 1, 500));
        assert!(!offer(&mut queue, 2, 501));
        assert_eq!(queue.begin(CommandId(0), ms(600)), None);
        assert!(offer(&mut queue, 3, 600));
        assert_eq!(queue.delay(ms(700), |id| id != CommandId(1)), ms(100));
    }

    #[test]
    fn a_command_that_has_waited_three_quarters_of_its_time_does_not_begin() {
        let mut queue = Queue::default();
        for (id, now_ms) in [(0, 0), (1, 100), (2, 200), (3, 300)] {
            assert!(offer(&mut queue, id, now_ms));
        }
        assert_eq!(queue.take_late(ms(750)), []);
        assert_eq!(queue.take_late(ms(751)), [(CommandId(0), ms(751))]);
        assert_eq!(queue.begin(CommandId(2), ms(951)), Some(ms(751)));
        assert_eq!(queue.begin(CommandId(3), ms(951)), None);
        // The command runs again after its entry was dropped.
        assert_eq!(queue.begin(CommandId(3), ms(1_200)), None);
        assert_eq!(queue.take_late(ms(9_000)), []);
    }
}
