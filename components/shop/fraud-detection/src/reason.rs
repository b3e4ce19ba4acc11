//! Reasons for rejecting an order as fraud.

/// One reason for each rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// The card is a well-known test card.
    TestCard,
    /// The e-mail address is disposable.
    DisposableEmail,
    /// The model's score is too high.
    Suspected,
}

impl Reason {
    /// Returns the machine-readable code, which is part of the WIT contract.
    pub fn code(self) -> &'static str {
        match self {
            Self::TestCard => "FRAUD_TEST_CARD",
            Self::DisposableEmail => "FRAUD_DISPOSABLE_EMAIL",
            Self::Suspected => "FRAUD_SUSPECTED",
        }
    }

    /// Returns the customer-facing message. `observations` are the model's reasons, as sentences.
    pub fn message(self, observations: &[String]) -> String {
        match self {
            Self::TestCard => "This credit card is known to be used for fraud.".into(),
            Self::DisposableEmail => "Orders require a permanent e-mail address.".into(),
            Self::Suspected => {
                let mut message = "The order looks like fraud.".to_owned();
                for observation in observations {
                    message.extend([" ", observation]);
                }
                message
            }
        }
    }
}
