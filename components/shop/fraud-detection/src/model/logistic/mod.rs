//! Version 1: logistic regression. Each feature contributes to the log-odds by its weight,
//! independently of the others.

mod table;

use super::Model;
use super::features::{FEATURES, Features};

/// Learned parameters of a logistic regression.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Weights {
    /// The log-odds of an order whose features are all zero.
    pub bias: f64,
    /// Log-odds added per unit of each feature.
    pub weights: [f64; FEATURES],
}

impl Weights {
    /// See [`Model::log_odds`].
    pub fn log_odds(&self, features: &Features) -> f64 {
        let terms = self.weights.iter().zip(features.values());
        terms.fold(self.bias, |sum, (weight, value)| sum + weight * value)
    }
}

/// The shipped logistic regression model.
#[derive(Debug, Clone, Copy)]
pub struct Logistic;

impl Logistic {
    /// The learned weights.
    pub const WEIGHTS: &Weights = &table::WEIGHTS;
}

impl Model for Logistic {
    const NAME: &'static str = "logistic regression";

    fn log_odds(features: &Features) -> f64 {
        Self::WEIGHTS.log_odds(features)
    }
}
