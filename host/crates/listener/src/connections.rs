//! The tasks that serve a port's connections.

use bookshop_os::task::{self, Task};

/// One task per connection. Dropping the set aborts them.
#[derive(Default)]
pub struct Connections {
    tasks: Vec<Task<()>>,
    /// Finished tasks are swept whenever the list has doubled, which is amortized constant time per
    /// connection.
    sweep_at: usize,
}

impl Connections {
    /// Whether fewer than `max` connections are open.
    pub fn has_room(&mut self, max: usize) -> bool {
        if self.tasks.len() >= max {
            self.sweep();
        }
        self.tasks.len() < max
    }

    /// Serves a connection on this thread.
    pub fn spawn(&mut self, connection: impl Future<Output = ()> + Send + 'static) {
        if self.tasks.len() >= self.sweep_at {
            self.sweep();
        }
        self.tasks.push(task::spawn(connection));
    }

    /// Waits until all connections have closed.
    pub async fn drain(self) {
        for task in self.tasks {
            // A connection whose task panicked is closed like any other.
            let _ = task.await;
        }
    }

    fn sweep(&mut self) {
        self.tasks.retain(|task| !task.is_finished());
        self.sweep_at = self.tasks.len() * 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_open_connections_count_against_the_limit() {
        let mut open = Connections::default();
        open.spawn(std::future::pending());
        open.spawn(async {});
        assert!(!open.has_room(2));
        while !open.tasks[1].is_finished() {
            task::yield_now().await;
        }
        assert!(open.has_room(2));
        assert!(!open.has_room(1));
    }
}
