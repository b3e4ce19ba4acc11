//! The order data available to the models.

/// Shipping speed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shipping {
    /// The slowest.
    Standard,
    /// Faster.
    Express,
    /// The fastest.
    NextDay,
}

/// One order as input to the models. Strings are as the customer entered them and need not be well
/// formed.
#[derive(Debug, Clone, Copy)]
pub struct Signals<'order> {
    /// The customer's name.
    pub name: &'order str,
    /// The customer's e-mail address.
    pub contact: &'order str,
    /// The card number, with or without spaces and dashes. Only the first nine digits are used.
    pub card_number: &'order str,
    /// The country of the billing address, by any name or code; `None` if the order has no billing
    /// address.
    pub country: Option<&'order str>,
    /// The price of the whole basket, in cents.
    pub amount_cents: u64,
    /// Total number of copies in the basket.
    pub copies: u64,
    /// Number of distinct titles in the basket.
    pub titles: u32,
    /// The requested shipping speed.
    pub shipping: Shipping,
    /// Whether gift wrapping was requested.
    pub gift_wrapping: bool,
    /// Whether the customer gave a discount code.
    pub has_discount: bool,
    /// Whether the order includes any device or browser information.
    pub has_device: bool,
    /// The device's language as a BCP 47 tag, such as `en-US`, if provided.
    pub language: Option<&'order str>,
    /// The hour of the day in UTC, 0 to 23.
    pub hour_utc: u8,
    /// Number of orders by the same contact in the past hour, excluding this one.
    pub recent_orders: u32,
}
