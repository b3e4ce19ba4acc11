//! Ctrl-C handling. The first press stops the load, and the second stops all waiting. The
//! reconciliation runs in both cases.

use tokio::sync::watch;
use tokio::task::JoinSet;

/// Counts the interrupt requests.
#[derive(Debug)]
pub struct InterruptListener {
    wishes: watch::Receiver<u32>,
    /// The signal listener, which runs until this value is dropped.
    _listener: JoinSet<()>,
}

impl InterruptListener {
    /// Installs the Ctrl-C handler in place of the default action.
    pub fn begin() -> Self {
        let (sender, wishes) = watch::channel(0);
        let mut listener = JoinSet::new();
        listener.spawn(async move {
            while tokio::signal::ctrl_c().await.is_ok() {
                sender.send_modify(|wishes| *wishes += 1);
            }
            // Without signals there are no interrupts. Keep the channel open, so that closing it is
            // not mistaken for one.
            std::future::pending::<()>().await;
        });
        Self {
            wishes,
            _listener: listener,
        }
    }

    /// Uses the given channel as the interrupt count, instead of signals.
    #[cfg(test)]
    pub fn of(wishes: watch::Receiver<u32>) -> Self {
        Self {
            wishes,
            _listener: JoinSet::new(),
        }
    }

    /// Returns the view for tasks that send orders.
    pub fn of_load(&self) -> Interrupts {
        self.watch(2)
    }

    /// Returns the view for tasks that wait for execution, which one more interrupt ends.
    pub fn of_wait(&self) -> Interrupts {
        self.watch((*self.wishes.borrow() + 1).min(2))
    }

    fn watch(&self, patience: u32) -> Interrupts {
        Interrupts {
            wishes: self.wishes.clone(),
            patience,
        }
    }
}

/// A view of the interrupt count.
#[derive(Debug, Clone)]
pub struct Interrupts {
    wishes: watch::Receiver<u32>,
    /// Number of interrupts that ends all waiting.
    patience: u32,
}

impl Interrupts {
    /// Returns once no more orders are to be sent.
    pub async fn no_more_orders(&mut self) {
        self.wished(1).await;
    }

    /// Returns once all waiting must stop.
    pub async fn no_more_waiting(&mut self) {
        self.wished(self.patience).await;
    }

    /// Returns whether sending orders must stop.
    pub fn is_load_over(&self) -> bool {
        *self.wishes.borrow() >= 1
    }

    async fn wished(&mut self, times: u32) {
        let wished = self.wishes.wait_for(|wishes| *wishes >= times);
        let is_over = wished.await.is_err();
        if is_over {
            std::future::pending::<()>().await;
        }
    }
}
