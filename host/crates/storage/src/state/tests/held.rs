//! Tests of views that are held across checkpoints.

use super::super::HeldView;
use super::machine::{Machine, check_all};
use super::{Model, fold, open, sampled, text, view, write};
use bookshop_os::fake::disk::SimDisk;

/// Holds the first group's current state.
fn hold(machine: &mut Machine) -> (HeldView, Model) {
    let replica = &mut machine.replicas[0];
    let index = replica.log.len() as u64;
    replica.history.insert(index, replica.model.clone());
    let held = HeldView::new(replica.view.clone(), index);
    (held, replica.model.clone())
}

#[test]
fn a_held_view_keeps_its_content_and_leaves_memory_with_the_next_checkpoint() {
    for seed in 0..sampled(100) {
        let (mut machine, mut all) = (Machine::start(seed), Vec::new());
        for _ in 0..200 {
            match machine.random.below(20) {
                0 | 1 => all.push(hold(&mut machine)),
                2 | 3 => machine.freeze(),
                4 => {
                    machine.fold().unwrap();
                    let replica = &machine.replicas[0];
                    check_all(&replica.view, &replica.model).unwrap();
                }
                _ => machine.apply(),
            }
        }
        for _ in 0..2 {
            machine.freeze();
            machine.fold().unwrap();
        }
        for (held, model) in &all {
            assert_eq!(held.view().checkpoint(), held.index(), "seed {seed}");
            assert!(held.view().recent().is_empty());
            check_all(&held.view(), model).unwrap();
        }
    }
}

#[test]
fn a_checkpoint_that_fills_the_disk_after_a_held_view_loses_nothing() {
    let mut stops = 0;
    for room in 0..40 {
        let mut machine = Machine::start(room);
        (0..50).for_each(|_| machine.apply());
        let (held, model) = hold(&mut machine);
        (0..1_000).for_each(|_| machine.apply());
        machine.freeze();
        let capacity = machine.disk.used_bytes() + room * 4_096;
        machine.disk.set_capacity(capacity);
        if machine.fold().is_err() {
            stops += u32::from(machine.store.groups()[0].applied == held.index());
            machine.disk.set_capacity(u64::MAX);
            machine.fold().unwrap();
        }
        check_all(&held.view(), &model).unwrap();
        for replica in &machine.replicas {
            check_all(&view(&machine.store, replica.group), &replica.model).unwrap();
        }
    }
    assert!(stops > 0, "no checkpoint stopped between its commits");
}

#[test]
fn a_view_of_a_discarded_state_is_not_written_to_its_successor() {
    let store = open(&SimDisk::new(1)).unwrap();
    let group = store.register("orders").unwrap();
    let mut old = view(&store, group);
    old.apply([write("a", "old")]);
    let early = HeldView::new(old.clone(), 1);
    store.forget(group).unwrap();
    let late = HeldView::new(old, 2);
    let mut new = view(&store, group);
    new.apply([write("b", "new")]);
    store.fold(&[fold(group, 3, new.freeze())]).unwrap();
    assert_eq!([early, late].map(|it| text(&it.view())), ["a=old"; 2]);
    assert_eq!(text(&view(&store, group)), "b=new");
}
