//! Version 2: gradient-boosted trees. Each tree makes four splits and adds the resulting leaf to
//! the log-odds, so features can interact.

mod table;

use super::Model;
use super::features::Features;

/// Number of splits from the root to a leaf.
pub const DEPTH: usize = 4;

/// Number of splits per tree.
pub const SPLITS: usize = LEAVES - 1;

/// Number of leaves per tree.
pub const LEAVES: usize = 1 << DEPTH;

/// A split that tests whether a feature is above a threshold.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Split {
    /// The feature's index.
    pub feature: u8,
    /// Values above the threshold go right, all others left.
    pub threshold: f32,
}

impl Split {
    /// A placeholder split that always goes left.
    pub const NONE: Self = split(0, f32::INFINITY);
}

/// Shorthand for a [`Split`] in the table.
const fn split(feature: u8, threshold: f32) -> Split {
    Split { feature, threshold }
}

/// A complete binary tree. The children of split `n` are `2n + 1` (left) and `2n + 2`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Tree {
    /// The splits in breadth-first order.
    pub splits: [Split; SPLITS],
    /// Each leaf's contribution to the log-odds, from left to right.
    pub leaves: [f32; LEAVES],
}

impl Tree {
    /// Returns this tree's contribution to the log-odds.
    pub fn value(&self, features: &Features) -> f64 {
        let mut node = 0;
        for _ in 0..DEPTH {
            let Split { feature, threshold } = self.splits[node];
            let is_above = features.values()[usize::from(feature)] > f64::from(threshold);
            node = 2 * node + 1 + usize::from(is_above);
        }
        f64::from(self.leaves[node - SPLITS])
    }
}

/// The shipped boosted trees model.
#[derive(Debug, Clone, Copy)]
pub struct Trees;

impl Trees {
    /// The log-odds before the first tree.
    pub const BASE: f64 = table::BASE;
    /// The trees, in the order in which they were grown.
    pub const TREES: &[Tree] = &table::TREES;
}

impl Model for Trees {
    const NAME: &'static str = "boosted trees";

    fn log_odds(features: &Features) -> f64 {
        let values = Self::TREES.iter().map(|tree| tree.value(features));
        values.fold(Self::BASE, |sum, value| sum + value)
    }
}
