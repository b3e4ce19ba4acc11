use super::*;

#[track_caller]
fn check(basket: &[&str], expected: &[&str]) {
    check_sold(basket, &[], expected);
}

#[track_caller]
fn check_sold(basket: &[&str], sold: &[(&str, &str, u64)], expected: &[&str]) {
    let sold = sold.iter().map(|(book_id, other_id, times)| Pair {
        book_id: (*book_id).into(),
        other_id: (*other_id).into(),
        times: *times,
    });
    let sold: Vec<Pair> = sold.collect();
    let ids: Vec<&str> = choose(basket, &sold).iter().map(|book| book.id).collect();
    assert_eq!(ids, expected);
}

#[test]
fn what_was_bought_together_comes_first() {
    check(&["Book A"], &["book-b", "emma", "the-time-machine"]);
    check(
        &["pride-and-prejudice", "persuasion"],
        &["sense-and-sensibility", "emma", "jane-eyre"],
    );
}

#[test]
fn what_is_sold_together_counts_like_what_was_bought_before() {
    let check = |sold, expected| check_sold(&["Book A"], sold, expected);
    check(
        &[("book-a", "emma", 1)],
        &["book-b", "emma", "the-time-machine"],
    );
    check(
        &[("book-a", "the-time-machine", 3), ("emma", "dracula", 900)],
        &["the-time-machine", "book-b", "emma"],
    );
    check(
        &[
            ("another-shops", "book-a", 9),
            ("dracula", "book-a", u64::MAX),
            ("book-a", "dracula", 1),
        ],
        &["dracula", "book-b", "emma"],
    );
}

#[test]
fn then_comes_what_has_the_same_author_and_then_what_is_of_the_same_genre() {
    let emma = catalogue::find("emma").expect("the book is in the catalogue");
    let persuasion = catalogue::find("persuasion").expect("the book is in the catalogue");
    let middlemarch = catalogue::find("middlemarch").expect("the book is in the catalogue");
    let dracula = catalogue::find("dracula").expect("the book is in the catalogue");
    let affinity = |book, bought: &[(&str, u64)]| affinity(book, &[emma], bought);
    let ranks = [
        affinity(dracula, &[(dracula.id, 2)]),
        affinity(persuasion, &[(persuasion.id, 1)]),
        affinity(dracula, &[(dracula.id, 1)]),
        affinity(persuasion, &[]),
        affinity(middlemarch, &[]),
        affinity(dracula, &[]),
    ];
    assert!(ranks.is_sorted_by(|left, right| left > right), "{ranks:?}");
}

#[test]
fn never_suggests_what_is_in_the_basket() {
    check(
        &["Book B", " book a "],
        &["the-time-machine", "emma", "treasure-island"],
    );
    for book in catalogue::books() {
        let suggested = choose(&[book.title, "Dracula"], &[]);
        assert_eq!(suggested.len(), SUGGESTIONS);
        assert!(!suggested.contains(&book), "{} suggests itself", book.id);
    }
}

#[test]
fn unknown_titles_and_an_empty_basket_get_the_first_books() {
    let first = ["book-a", "book-b", "learning-python"];
    check(&["No Such Book"], &first);
    check(&[], &first);
}

#[test]
fn suggests_fewer_when_the_basket_has_almost_everything() {
    let titles: Vec<&str> = catalogue::books().iter().map(|book| book.title).collect();
    check(&titles, &[]);
    check(&titles[1..], &["book-a"]);
}
