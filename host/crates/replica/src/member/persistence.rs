//! A replica's persistence: saves requested by Raft, and log compaction.

use super::{Member, Output, Save, record};
use crate::consensus::Consensus;
use crate::identity::Position;
use crate::mutant::Mutant;
use crate::window::Window;
use crate::wit;
use bookshop_storage::wal::Excerpt;
use bytes::Bytes;
use std::collections::VecDeque;

/// How many bytes of entries a replica retains for lagging followers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogRetention {
    /// Bytes in memory. A follower that lags further receives a snapshot.
    pub in_memory: usize,
    /// Bytes in the log. They are loaded back into memory after a restart.
    pub in_log: usize,
}

impl LogRetention {
    /// Retains nothing, for a group without followers.
    pub const NOTHING: Self = Self {
        in_memory: 0,
        in_log: 0,
    };
}

/// Tracks in-flight saves. The member numbers them itself, because Raft's tokens reset when it
/// restarts and some saves do not come from Raft.
#[derive(Default)]
pub(super) struct Saves {
    /// The last save that was issued.
    ordered: u64,
    /// The last save that is durable.
    durable: u64,
    /// The last save that records a membership change.
    noted: u64,
    /// Pairs of a save number and the Raft token that becomes durable with it. No longer than the
    /// number of in-flight saves, which the log bounds.
    of_engine: VecDeque<(u64, u64)>,
    /// The numbers and sizes of the in-flight saves of entries.
    sizes: VecDeque<(u64, usize)>,
}

impl Saves {
    /// Allocates the next save number.
    pub(super) fn order(&mut self) -> u64 {
        self.ordered += 1;
        self.ordered
    }

    /// Whether no save is in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.durable >= self.ordered
    }

    /// Ties a Raft token to the most recently issued save.
    fn tie(&mut self, token: u64) {
        match self.of_engine.back_mut() {
            Some((number, last)) if *number == self.ordered => *last = token,
            Some(_) | None => self.of_engine.push_back((self.ordered, token)),
        }
    }

    /// Marks everything up to `number` as durable. Returns the latest Raft token that became
    /// durable, if any.
    fn persisted(&mut self, number: u64) -> Option<u64> {
        self.durable = self.durable.max(number);
        self.sizes.retain(|(saved, _)| *saved > number);
        let mut known = None;
        while let Some((_, token)) = self.of_engine.pop_front_if(|(tied, _)| *tied <= number) {
            known = Some(token);
        }
        known
    }

    /// Drops the tokens of a failed Raft instance, so that its replacement does not receive them.
    pub(super) fn forget_engine(&mut self) {
        self.of_engine.clear();
    }
}

impl<C: Consensus> Member<C> {
    pub(super) fn persisted(&mut self, number: u64, outputs: &mut Vec<Output>) {
        let Some(token) = self.saves.persisted(number) else {
            return;
        };
        self.news.push(wit::Event::Persisted(token));
        if self.has(Mutant::AnswerAlone) {
            let answers = self.group.take_answers();
            outputs.extend(answers.into_iter().map(Output::Group));
        }
    }

    /// Stores what Raft requests: in memory immediately, and on disk asynchronously.
    pub(super) fn save(&mut self, save: wit::Save, outputs: &mut Vec<Output>) {
        let wit::Save {
            token,
            hard,
            entries,
            install,
        } = save;
        let mut is_needed = !entries.is_empty() || install.is_some();
        let mut identity = None;
        if let Some(hard) = hard {
            // The stored commit index may lag, since the other replicas know it.
            let own = &self.identity.hard;
            if (hard.term, hard.vote) != (own.term, own.vote) {
                is_needed = true;
                identity = Some(());
            }
            if !self.has(Mutant::ForgetVote) {
                self.identity.hard = hard;
            }
        }
        if let Some(snapshot) = &install {
            self.identity.start = Position {
                index: snapshot.index,
                term: snapshot.term,
            };
            self.identity.installing = None;
            self.restarting = None;
            identity = Some(());
        }
        if !is_needed {
            if self.saves.is_idle() {
                self.news.push(wit::Event::Persisted(token));
            } else {
                self.saves.tie(token);
            }
            return;
        }
        let records = entries.iter().map(record::encode).collect();
        let bytes = entries.iter().map(|entry| entry.data.len()).sum();
        self.engine.window_mut().append(entries);
        let number = self.saves.order();
        self.saves.sizes.push_back((number, bytes));
        self.saves.tie(token);
        outputs.push(Output::Save(Save {
            token: number,
            identity: identity.map(|()| self.identity.to_bytes()),
            restart: install.map(|snapshot| snapshot.index),
            entries: records,
        }));
        if self.has(Mutant::SpeakFirst) {
            self.news.push(wit::Event::Persisted(token));
        }
    }

    /// Whether `message` must be ignored because this replica's disk is behind. It still responds
    /// to heartbeats, so the leader keeps sending, and repeats whatever was ignored.
    pub(super) fn must_ignore(&self, message: &wit::Message) -> bool {
        let window = self.engine.window();
        // A rejected empty append would make the leader repeat entries at once.
        let adds = !message.entries.is_empty() || message.index > window.last();
        if message.kind != wit::MessageKind::Append || !adds {
            return false;
        }
        let unsaved_bytes = self.saves.sizes.iter().map(|(_, bytes)| bytes).sum();
        let is_new_leader = window.term(window.last()) < Some(message.term);
        !self.group.accepts_entries(unsaved_bytes, is_new_leader)
    }

    /// Persists that the membership changed at `index`. A change takes effect as soon as it is
    /// committed. A replica that has the entry but does not know that it is committed cannot elect
    /// a leader without the former voters, which may be gone by then. Other entries do not need
    /// this, because the next leader establishes whether they are committed.
    pub(super) fn note_change(&mut self, index: u64, outputs: &mut Vec<Output>) {
        if self.has(Mutant::ForgetMembers) {
            return;
        }
        let commit = &mut self.identity.hard.commit;
        *commit = index.max(*commit);
        self.saves.noted = self.saves.order();
        outputs.push(Output::Save(Save {
            token: self.saves.noted,
            identity: Some(self.identity.to_bytes()),
            restart: None,
            entries: Vec::new(),
        }));
    }

    /// Whether the current membership would survive a power loss.
    pub fn keeps_members(&self) -> bool {
        self.saves.noted <= self.saves.durable
    }

    /// Compacts the log after a checkpoint at index `folded`, retaining what followers may need.
    /// Returns the index through which the log may be truncated, and the identity record that
    /// reflects it.
    pub fn compact(&mut self, folded: u64, kept: LogRetention) -> (u64, Bytes) {
        self.drop_entries(self.last_unloaded().unwrap_or_default());
        self.retain(folded, kept)
    }

    fn retain(&mut self, folded: u64, kept: LogRetention) -> (u64, Bytes) {
        let kept = if self.roster.hosts.len() > 1 {
            kept
        } else {
            LogRetention::NOTHING
        };
        let window = self.engine.window_mut();
        let before = window.first() - 1;
        let through = window.trailing(kept.in_log).min(folded);
        let through = through.max(before).max(self.identity.start.index);
        let term = window.term(through).unwrap_or_default();
        let forgotten = window.trailing(kept.in_memory).min(folded);
        self.drop_entries(forgotten);
        self.identity.start = Position {
            index: through,
            term,
        };
        (through, self.identity.to_bytes())
    }

    /// Like [`compact`](Self::compact), but retains `bytes` of entries for a follower that is far
    /// behind. Those beyond `kept` are read from `excerpt`, which must be newer than the checkpoint.
    pub fn compact_for_laggard(
        &mut self,
        folded: u64,
        kept: LogRetention,
        excerpt: Excerpt,
        bytes: usize,
    ) -> (u64, Bytes) {
        // The entries before the excerpt can stay only if they are in memory, and few.
        let (window, before) = (self.engine.window(), excerpt.indexes().start - 1);
        let lost = window.unloaded().filter(|it| it.start <= before);
        let lost = lost.map_or(0, |it| before.min(it.end - 1));
        let surplus = window.trailing_up_to(before, kept.in_memory);
        self.drop_entries(lost.max(surplus).min(folded));
        let window = self.engine.window_mut();
        window.unload(excerpt, window.trailing(kept.in_memory).min(folded));
        let kept = LogRetention {
            in_memory: bytes,
            ..kept
        };
        let (through, record) = self.retain(folded, kept);
        let unneeded = before.max(self.engine.window().first() - 1);
        (through.min(unneeded), record)
    }

    fn drop_entries(&mut self, through: u64) {
        let window = self.engine.window_mut();
        if through >= window.first() {
            window.compact(through);
            self.news.push(wit::Event::Compacted(through));
        }
    }

    /// Whether a follower of this leader may need entries that `kept` does not cover, but that are
    /// still retained. Only a group with large commands lets a follower fall behind on purpose.
    pub fn has_laggard(&mut self, kept: LogRetention) -> bool {
        if !self.group.has_large_commands() {
            return false;
        }
        let window = self.engine.window();
        let lagging = window.first() - 1..window.trailing(kept.in_memory);
        // A new leader knows nothing about a follower that is down.
        let lags = |it: &wit::Progress| it.matched == 0 || lagging.contains(&it.matched);
        let status = self.engine.status();
        status.is_ok_and(|status| status.progress.iter().any(lags))
    }

    /// Returns the last entry that is retained only in the log, if there is one.
    #[must_use]
    pub fn last_unloaded(&self) -> Option<u64> {
        Some(self.engine.window().unloaded()?.end - 1)
    }

    /// Returns the retained entries.
    #[must_use]
    pub fn window(&self) -> &Window {
        self.engine.window()
    }
}
