//! Reads that are waiting for a read index from the leader.
//!
//! All reads of a step share one request. A request is resent after a leader change. It fails if
//! the leader that issued it steps down, or if there is no response within an election timeout.

use crate::time::mix;
use raft::prelude as pb;
use std::collections::VecDeque;

/// Maximum number of pending reads, and of follower requests waiting for the leader's first commit.
const READS_MAX: usize = 16 << 10;
const PARKED_MAX: usize = 1024;

/// A read and its deadline.
#[derive(Clone, Copy)]
struct Read {
    id: u64,
    until_ms: u64,
}

/// An in-flight read index request.
struct Asked {
    context: Vec<u8>,
    reads: Vec<Read>,
}

/// The reads of one replica.
pub struct Reads {
    replica: u64,
    /// Distinguishes this run of the replica from earlier ones, because a response to a request
    /// from before a restart may still be in flight.
    start: u64,
    asked: u64,
    waiting: Vec<Read>,
    questions: VecDeque<Asked>,
    parked: Vec<pb::Message>,
}

impl Reads {
    /// Creates the state for a replica started with `seed`.
    pub fn new(replica: u64, seed: u64) -> Self {
        Self {
            replica,
            start: mix(seed),
            asked: 0,
            waiting: Vec::new(),
            questions: VecDeque::new(),
            parked: Vec::new(),
        }
    }

    /// Adds a read with the deadline `until_ms`. Returns false if too many are pending.
    pub fn add(&mut self, id: u64, until_ms: u64) -> bool {
        let has_room = self.all().count() < READS_MAX;
        if has_room {
            self.waiting.push(Read { id, until_ms });
        }
        has_room
    }

    /// Returns whether any read still needs a request.
    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Combines all waiting reads into one request and returns its context for `raft`.
    pub fn ask(&mut self) -> Vec<u8> {
        self.asked += 1;
        let context = [self.replica, self.start, self.asked]
            .map(u64::to_be_bytes)
            .concat();
        self.questions.push_back(Asked {
            context: context.clone(),
            reads: std::mem::take(&mut self.waiting),
        });
        context
    }

    /// Completes the request with this context and returns its reads.
    pub fn answered(&mut self, context: &[u8]) -> Vec<u64> {
        let place = self
            .questions
            .iter()
            .position(|asked| asked.context == context);
        let question = place.and_then(|place| self.questions.remove(place));
        let reads = question.map(|asked| asked.reads).unwrap_or_default();
        reads.into_iter().map(|read| read.id).collect()
    }

    /// Requeues all in-flight reads after a leader change.
    pub fn ask_again(&mut self) {
        let questions = std::mem::take(&mut self.questions);
        let mut again: Vec<Read> = questions
            .into_iter()
            .flat_map(|asked| asked.reads)
            .collect();
        again.append(&mut self.waiting);
        self.waiting = again;
    }

    /// Fails all reads and drops the followers' parked requests.
    pub fn give_up(&mut self) -> Vec<u64> {
        self.ask_again();
        self.parked.clear();
        self.waiting.drain(..).map(|read| read.id).collect()
    }

    /// Fails the reads whose deadline has passed.
    pub fn expire(&mut self, now_ms: u64) -> Vec<u64> {
        let mut expired = Vec::new();
        let mut keep = |read: &Read| {
            let is_late = read.until_ms <= now_ms;
            if is_late {
                expired.push(read.id);
            }
            !is_late
        };
        for asked in &mut self.questions {
            asked.reads.retain(&mut keep);
        }
        self.waiting.retain(&mut keep);
        // A request without reads must not be mistaken for a later one, but it need not be stored.
        self.questions.retain(|asked| !asked.reads.is_empty());
        expired
    }

    /// Returns the earliest deadline.
    pub fn first_until_ms(&self) -> Option<u64> {
        self.all().map(|read| read.until_ms).min()
    }

    /// Holds a follower's request that arrived before this leader's first commit.
    pub fn park(&mut self, question: pb::Message) {
        if self.parked.len() < PARKED_MAX {
            self.parked.push(question);
        }
    }

    /// Takes the follower requests that arrived before this leader's first commit.
    pub fn take_parked(&mut self) -> Vec<pb::Message> {
        std::mem::take(&mut self.parked)
    }

    fn all(&self) -> impl Iterator<Item = &Read> {
        let asked = self.questions.iter().flat_map(|asked| &asked.reads);
        asked.chain(&self.waiting)
    }
}
