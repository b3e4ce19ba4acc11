//! The order data needed for execution.

/// An order as stored in the queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Order {
    /// The order ID, 1 to 64 bytes.
    pub id: String,
    /// The basket.
    pub items: Vec<Item>,
    /// The shipping speed.
    pub shipping_method: ShippingMethod,
}

/// One line of a basket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The book's title.
    pub name: String,
    /// The number of copies.
    pub quantity: i32,
}

/// Shipping speed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShippingMethod {
    /// The slowest.
    Standard,
    /// Takes priority over standard.
    Express,
    /// Takes priority over all others.
    NextDay,
}

impl Order {
    /// Creates an order with only its ID set, which is enough for all calls except preparing and
    /// shipping.
    pub fn unknown(id: &str) -> Self {
        Self {
            id: id.into(),
            items: Vec::new(),
            shipping_method: ShippingMethod::Standard,
        }
    }

    /// Returns the total at catalogue prices, in cents.
    ///
    /// # Errors
    /// The order can never be filled. The error is a one-sentence message for the customer.
    pub fn amount_cents(&self) -> Result<u64, String> {
        let mut sum = 0_u64;
        for Item { name, quantity } in &self.items {
            let Some(book) = catalogue::find(name) else {
                return Err(format!("The shop does not have the book {name:?}."));
            };
            let copies = u64::try_from(*quantity).ok().filter(|copies| *copies > 0);
            let Some(copies) = copies else {
                return Err(format!("{quantity} copies of {name:?} cannot be sold."));
            };
            // Even a hundred lines with maximum values stay far below 64 bits.
            sum = sum.saturating_add(copies * u64::from(book.price_cents));
        }
        Ok(sum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_amount_is_that_of_the_catalogue() {
        let check = |items: &[(&str, i32)], expected: Result<u64, &str>| {
            let item = |(name, quantity): &(&str, i32)| Item {
                name: (*name).into(),
                quantity: *quantity,
            };
            let order = Order {
                id: "a".into(),
                items: items.iter().map(item).collect(),
                shipping_method: ShippingMethod::Standard,
            };
            assert_eq!(order.amount_cents(), expected.map_err(str::to_owned));
        };
        let price = |title| {
            u64::from(
                catalogue::find(title)
                    .expect("the book is in the catalogue")
                    .price_cents,
            )
        };
        let (a, b) = (price("Book A"), price("Book B"));
        check(&[], Ok(0));
        check(
            &[("Book A", 2), ("Book B", 1_000_000)],
            Ok(2 * a + 1_000_000 * b),
        );
        check(
            &[("Book A", 1), ("Book Ö", 1)],
            Err("The shop does not have the book \"Book Ö\"."),
        );
        check(
            &[("Book A", 0)],
            Err("0 copies of \"Book A\" cannot be sold."),
        );
        check(
            &[("Book A", -1)],
            Err("-1 copies of \"Book A\" cannot be sold."),
        );
    }
}
