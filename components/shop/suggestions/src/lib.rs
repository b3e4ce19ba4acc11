//! Suggests books that go with a basket.
//!
//! Called by the orchestrator through `bookshop:shop/suggestions`. Identical baskets get identical
//! suggestions until inventory records further sales. The `checkout` library stores the basket
//! between events and enforces their order.

mod basket;
#[allow(
    unsafe_code,
    missing_docs,
    reason = "generated code: values cross the component boundary as raw memory, and the documentation is in the WIT"
)]
mod bindings;
mod choice;
mod sales;

use bindings::bookshop::shop::inventory;
use bindings::exports::bookshop::shop::suggestions::{Guest, Suggestion};
use checkout::Service;
use checkout::bindings::bookshop::platform::call_error::CallError;
use checkout::bindings::bookshop::shop::types::{
    Book, ClearError, Event, EventError, Item, Progress, VectorClock,
};
use checkout::store::Scratch;
use sales::Pair;

/// The component.
pub struct Suggestions;

impl Guest for Suggestions {
    async fn init(
        order_id: String,
        items: Vec<Item>,
        progress: Progress,
    ) -> Result<VectorClock, CallError> {
        // Refresh the sales now: several checkout events run before the one that needs them.
        learn();
        let data = basket::to_bytes(&items);
        checkout::init(&Scratch, SERVICE, &order_id, &progress, &data)
    }

    async fn suggest(order_id: String, progress: Progress) -> Result<Suggestion, EventError> {
        let event = Event::Suggest;
        let performed = checkout::perform(&Scratch, event, &order_id, &progress, |data| {
            Ok(choose(&basket::from_bytes(data)?))
        })?;
        Ok(Suggestion {
            books: performed.answer,
            clock: performed.clock,
        })
    }

    async fn clear(order_id: String, final_clock: VectorClock) -> Result<(), ClearError> {
        checkout::clear(&Scratch, SERVICE, &order_id, final_clock)
    }

    async fn recommend(items: Vec<Item>) -> Result<Vec<Book>, CallError> {
        learn();
        let names: Vec<&str> = items.iter().map(|item| item.name.as_str()).collect();
        Ok(choose(&names))
    }
}

const SERVICE: Service = Service::Suggestions;

/// Refreshes the sales from inventory if a refresh is due, after this call has returned.
fn learn() {
    if sales::are_due(&Scratch) {
        wit_bindgen::spawn_local(async {
            // On failure, the cached sales remain valid for a while.
            if let Ok(pairs) = inventory::sold_together().await {
                let pairs: Vec<Pair> = pairs.into_iter().map(Pair::from).collect();
                sales::keep(&Scratch, &pairs);
            }
        });
    }
}

impl From<inventory::Pair> for Pair {
    fn from(pair: inventory::Pair) -> Self {
        Self {
            book_id: pair.book_id,
            other_id: pair.other_id,
            times: pair.times,
        }
    }
}

fn choose(names: &[&str]) -> Vec<Book> {
    let books = choice::choose(names, &sales::known(&Scratch)).into_iter();
    let books = books.map(|book| Book {
        id: book.id.into(),
        title: book.title.into(),
        author: book.author.into(),
    });
    books.collect()
}
