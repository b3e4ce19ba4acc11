//! Generated, labelled orders in three sets: training, validation and held-out.

use crate::order::Order;
use crate::profile::{PROFILES, Profile};
use crate::random::Random;
use fraud_detection::model::Features;

/// One labelled order.
#[derive(Debug, Clone)]
pub struct Example {
    /// The customer profile.
    pub profile: &'static Profile,
    /// The generated order.
    pub order: Order,
    /// The features that the models see.
    pub features: Features,
}

impl Example {
    /// Returns 1 for fraud and 0 for an honest order.
    pub fn label(&self) -> f64 {
        if self.profile.is_fraud { 1.0 } else { 0.0 }
    }
}

/// The purpose of a set of examples.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Split {
    /// Used to train the models.
    Training,
    /// Used to choose hyperparameters.
    Validation,
    /// Used only for evaluation.
    HeldOut,
}

impl Split {
    /// Returns the set's unique seed.
    pub fn seed(self) -> u64 {
        match self {
            Self::Training => 1,
            Self::Validation => 2,
            Self::HeldOut => 3,
        }
    }

    /// Returns the number of orders in the set.
    pub fn size(self) -> usize {
        match self {
            Self::Training => 40_000,
            Self::Validation | Self::HeldOut => 20_000,
        }
    }

    /// Generates the set's orders deterministically.
    pub fn examples(self) -> Vec<Example> {
        // Neighbouring seeds give overlapping sequences, so spread the three seeds far apart.
        let mut random = Random::new(self.seed().wrapping_mul(0x632b_e59b_d9b4_e019));
        (0..self.size()).map(|_| example(&mut random)).collect()
    }
}

fn example(random: &mut Random) -> Example {
    let mut drawn = random.unit();
    let mut profile = &PROFILES[0];
    for candidate in &PROFILES {
        profile = candidate;
        drawn -= candidate.share;
        if drawn < 0.0 {
            break;
        }
    }
    let order = Order::of(profile, random);
    let features = Features::of(&order.signals());
    Example {
        profile,
        order,
        features,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_is_the_same_each_time_and_unlike_the_others() {
        let first = |split: Split| format!("{:?}", split.examples()[0].order);
        assert_eq!(first(Split::Training), first(Split::Training));
        assert_ne!(first(Split::Training), first(Split::Validation));
        assert_ne!(first(Split::Validation), first(Split::HeldOut));
    }

    #[test]
    fn a_tenth_of_the_orders_is_fraud() {
        let examples = Split::HeldOut.examples();
        let frauds = examples.iter().filter(|example| example.profile.is_fraud);
        let share = frauds.count() as f64 / examples.len() as f64;
        assert!((0.09..0.11).contains(&share), "{share}");
    }
}
