//! Reasons for rejecting an order.

use std::fmt;

/// One reason for each thing that the customer has to correct.
///
/// The messages are for the customer. They contain none of the input, because they may end up in
/// logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// The basket is empty.
    EmptyItems,
    /// The basket has too many lines.
    TooManyItems,
    /// A line names no book.
    InvalidItem,
    /// A line's quantity is out of range.
    InvalidQuantity,
    /// The catalogue has no such book.
    UnknownBook,
    /// The user has no name.
    InvalidUserName,
    /// The user's contact is not an e-mail address.
    InvalidUserContact,
    /// A field of the billing address is empty.
    InvalidAddress,
    /// The terms are not accepted.
    TermsNotAccepted,
    /// The card number is invalid.
    InvalidCardNumber,
    /// The expiration date is not a valid month.
    InvalidExpiry,
    /// The card has expired.
    CardExpired,
    /// The CVV is invalid.
    InvalidCvv,
}

impl Reason {
    /// Returns the machine-readable code, which is part of the WIT contract.
    pub fn code(self) -> &'static str {
        match self {
            Self::EmptyItems => "EMPTY_ITEMS",
            Self::TooManyItems => "TOO_MANY_ITEMS",
            Self::InvalidItem => "INVALID_ITEM",
            Self::InvalidQuantity => "INVALID_QUANTITY",
            Self::UnknownBook => "UNKNOWN_BOOK",
            Self::InvalidUserName => "INVALID_USER_NAME",
            Self::InvalidUserContact => "INVALID_USER_CONTACT",
            Self::InvalidAddress => "INVALID_ADDRESS",
            Self::TermsNotAccepted => "TERMS_NOT_ACCEPTED",
            Self::InvalidCardNumber => "INVALID_CARD_NUMBER",
            Self::InvalidExpiry => "INVALID_EXPIRY",
            Self::CardExpired => "CARD_EXPIRED",
            Self::InvalidCvv => "INVALID_CVV",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::EmptyItems => "The basket is empty.",
            Self::TooManyItems => "The basket has more than 100 lines.",
            Self::InvalidItem => "A line of the basket does not name a book.",
            Self::InvalidQuantity => "Each quantity must be from 1 to 1,000,000.",
            Self::UnknownBook => "The shop does not have one of the books.",
            Self::InvalidUserName => "The user's name is missing.",
            Self::InvalidUserContact => "The user's contact must be an e-mail address.",
            Self::InvalidAddress => {
                "The billing address must have a street, city, state, zip and country."
            }
            Self::TermsNotAccepted => "The terms and conditions must be accepted.",
            Self::InvalidCardNumber => "The credit card's number is not valid.",
            Self::InvalidExpiry => {
                "The credit card's expiration date must have the form MM/YY or MM/YYYY."
            }
            Self::CardExpired => "The credit card has expired.",
            Self::InvalidCvv => "The credit card's CVV must have 3 or 4 digits.",
        })
    }
}
