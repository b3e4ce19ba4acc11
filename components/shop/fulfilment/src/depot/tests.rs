use super::*;
use keys::{Alarms, Bounded, Memory};

/// Fires every timer that is due within `ms` milliseconds.
fn pass<K: Keys>(keys: &K, alarms: &Alarms, ms: u64) {
    let until_ms = alarms.now_ms.get() + ms;
    while let Some(due_ms) = alarms.next_due_ms().filter(|due_ms| *due_ms <= until_ms) {
        alarms.now_ms.set(due_ms);
        let (order_id, _) = alarms.take_due().expect("a timer is due");
        let depot = Depot::open(keys, alarms, due_ms);
        let moved = depot.move_on(&Courier::default(), &order_id);
        assert!(moved.is_ok_and(|state| state.is_some()));
    }
    alarms.now_ms.set(until_ms);
}

fn steps(shipment: &Shipment) -> Vec<(State, u64)> {
    let legs = shipment.legs.iter();
    legs.map(|leg| (leg.state, leg.at_ms)).collect()
}

#[test]
fn a_parcel_gets_there_by_itself_and_is_sent_once() {
    let (keys, alarms) = (Memory::default(), Alarms::default());
    let courier = Courier::default();
    let ship = || {
        let depot = Depot::open(&keys, &alarms, alarms.now_ms.get());
        let shipped = depot.ship(&courier, "1", ShippingMethod::Express);
        shipped.expect("the courier accepts the parcel")
    };
    let first = ship();
    assert_eq!(steps(&first), [(State::Announced, 0)]);
    assert_eq!(ship(), first);
    pass(&keys, &alarms, 2_500);
    assert_eq!(
        steps(&ship()),
        [(State::Announced, 0), (State::PickedUp, 2_500)]
    );
    pass(&keys, &alarms, 60_000);
    let last = ship();
    assert_eq!(last.tracking_number, first.tracking_number);
    assert_eq!(
        steps(&last)[2..],
        [(State::OutForDelivery, 5_000), (State::Delivered, 7_500)]
    );
    assert_eq!(alarms.next_due_ms(), None);
    let depot = Depot::open(&keys, &alarms, 0);
    assert_eq!(depot.track("1"), Ok(Some(last)));
    assert_eq!(depot.track("2"), Ok(None));
    assert_eq!(depot.move_on(&courier, "1"), Ok(None));
}

#[test]
fn the_cost_of_a_parcel_is_kept_while_it_travels() {
    let (keys, alarms) = (Memory::default(), Alarms::default());
    let depot = Depot::open(&keys, &alarms, 0);
    let shipped = depot.ship(&Courier::default(), "1", ShippingMethod::Standard);
    assert!(shipped.is_ok());
    assert_eq!(depot.cost("1"), Ok(None));
    let postage = Postage {
        parcels: 1,
        cents: 395,
    };
    assert_eq!(depot.note_cost("1", postage), Ok(()));
    pass(&keys, &alarms, 60_000);
    assert_eq!(depot.cost("1"), Ok(Some(postage)));
    assert_eq!(depot.note_cost("2", postage), Ok(()));
    assert_eq!(depot.cost("2"), Ok(None));
}

#[test]
fn a_refusal_stands_also_if_the_courier_has_changed_his_mind() {
    let (keys, alarms) = (Memory::default(), Alarms::default());
    let depot = Depot::open(&keys, &alarms, 0);
    let strict =
        Courier::read(&[("refusal-rate".into(), "1".into())]).expect("the configuration is valid");
    for courier in [strict, Courier::default()] {
        let refused = depot.ship(&courier, "1", ShippingMethod::Standard);
        assert!(matches!(refused, Err(ShippingError::Refused(_))));
    }
    assert_eq!((depot.track("1"), alarms.next_due_ms()), (Ok(None), None));
}

#[test]
fn delivered_parcels_make_room_and_others_do_not() {
    let alarms = Alarms::default();
    let keys = Bounded {
        bytes_max: 20_000,
        ..Bounded::default()
    };
    let ship = |order: u32| {
        let depot = Depot::open(&keys, &alarms, alarms.now_ms.get());
        depot.ship(
            &Courier::default(),
            &order.to_string(),
            ShippingMethod::Standard,
        )
    };
    let full = (0..1_000).find(|order| ship(*order).is_err());
    let full = full.expect("the storage fills up");
    assert_eq!(ship(full), Err(overloaded()));
    assert!(ship(0).is_ok(), "the parcel is already in transit");
    pass(&keys, &alarms, 60_000);
    assert!(ship(full).is_ok() && ship(full + 1).is_ok());
    let depot = Depot::open(&keys, &alarms, 0);
    assert_eq!(depot.track("0"), Ok(None));
    assert!(
        depot
            .track(&full.to_string())
            .is_ok_and(|parcel| parcel.is_some())
    );
}

#[test]
fn an_order_is_shipped_once_however_many_others_pass_it() {
    let alarms = Alarms::default();
    let keys = Bounded {
        bytes_max: 4 << 10,
        ..Bounded::default()
    };
    let depot = || Depot::open(&keys, &alarms, alarms.now_ms.get());
    let ship = |order_id: &str, revision| {
        let (courier, method) = (Courier::default(), ShippingMethod::Standard);
        let shipped = depot().ship_pinned(&courier, order_id, method, revision);
        shipped
            .expect("the storage has capacity")
            .map(|it| it.tracking_number)
    };
    let others = |revisions: std::ops::Range<u64>| {
        for revision in revisions {
            assert!(ship(&revision.to_string(), revision).is_some());
            assert_eq!(depot().unpin(&revision.to_string(), revision), Ok(()));
            pass(&keys, &alarms, 60_000);
        }
    };
    let first = ship("slow", 1);
    others(2..50);
    assert!(first.is_some() && ship("slow", 1) == first);
    assert_eq!(depot().unpin("slow", 50), Ok(()));
    others(51..99);
    assert_eq!((depot().track("slow"), ship("slow", 1)), (Ok(None), None));
}
