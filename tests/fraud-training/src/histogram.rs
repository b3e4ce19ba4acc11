//! Bins each feature, so that the best split can be found in one pass over the examples.

use crate::dataset::Example;
use fraud_detection::model::{FEATURES, Features};

/// Maximum thresholds per feature.
const SPLITS_MAX: usize = 31;

/// The first and second derivatives of the loss, for one example or summed over several.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sums {
    /// The first derivative: the prediction error.
    pub slope: f64,
    /// The second derivative: the prediction's uncertainty.
    pub curvature: f64,
}

impl Sums {
    /// Returns the sum of `self` and `other`.
    pub fn plus(self, other: Self) -> Self {
        Self {
            slope: self.slope + other.slope,
            curvature: self.curvature + other.curvature,
        }
    }

    /// Returns `self` minus `other`.
    pub fn minus(self, other: Self) -> Self {
        Self {
            slope: self.slope - other.slope,
            curvature: self.curvature - other.curvature,
        }
    }
}

/// Each feature's thresholds, ascending. An example is in bin `n` if it exceeds `n` of them.
pub struct Bins([Vec<f32>; FEATURES]);

impl Bins {
    /// Chooses thresholds that put about the same number of examples in each bin.
    pub fn of(examples: &[Example]) -> Self {
        Self(core::array::from_fn(|feature| {
            let mut values: Vec<f64> = examples
                .iter()
                .map(|example| example.features.values()[feature])
                .collect();
            values.sort_by(f64::total_cmp);
            thresholds(&values)
        }))
    }

    /// Returns a feature's number of thresholds.
    pub fn splits(&self, feature: usize) -> u8 {
        self.0[feature].len() as u8
    }

    /// Returns a bin's upper threshold.
    pub fn threshold(&self, feature: usize, bin: u8) -> f32 {
        self.0[feature][usize::from(bin)]
    }

    /// Returns the bin of each feature.
    pub fn row(&self, features: &Features) -> [u8; FEATURES] {
        core::array::from_fn(|feature| {
            let value = features.values()[feature];
            self.0[feature].partition_point(|threshold| value > f64::from(*threshold)) as u8
        })
    }

    /// Returns a feature's per-bin sums over a subset of the examples.
    pub fn histogram(
        &self,
        feature: usize,
        examples: &[u32],
        rows: &[[u8; FEATURES]],
        slopes: &[Sums],
    ) -> Vec<Sums> {
        let mut histogram = vec![Sums::default(); self.0[feature].len() + 1];
        for example in examples.iter().map(|example| *example as usize) {
            let place = &mut histogram[usize::from(rows[example][feature])];
            *place = place.plus(slopes[example]);
        }
        histogram
    }
}

/// Returns up to [`SPLITS_MAX`] midpoints between neighbouring values, rounded to two decimals.
fn thresholds(sorted: &[f64]) -> Vec<f32> {
    let mut distinct = sorted.to_vec();
    distinct.dedup();
    let candidates = if distinct.len() <= SPLITS_MAX + 1 {
        distinct
    } else {
        let quantile = |at| sorted[at * (sorted.len() - 1) / (SPLITS_MAX + 1)];
        (0..=SPLITS_MAX + 1).map(quantile).collect()
    };
    let mut thresholds: Vec<f32> = candidates
        .windows(2)
        .map(|pair| (((pair[0] + pair[1]) / 2.0 * 100.0).round() / 100.0) as f32)
        .collect();
    thresholds.dedup();
    thresholds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_values_are_told_apart_and_many_grouped() {
        assert_eq!(thresholds(&[0.0, 0.0, 1.0]), [0.5]);
        assert_eq!(thresholds(&[0.0, 1.0, 1.0, 2.0]), [0.5, 1.5]);
        assert_eq!(thresholds(&[3.0, 3.0]), [0.0; 0]);
        let many: Vec<f64> = (0..1000).map(f64::from).collect();
        let found = thresholds(&many);
        assert!(found.len() <= SPLITS_MAX + 1 && found.is_sorted());
    }
}
