//! The form of a database's state, which identifies the migrations of the version that last
//! checked it.
//!
//! The component's digest would also change with the host binary. Hosts with different binaries
//! would then migrate the state back and forth, and make each other's queries wait.

use bookshop_runtime::digest;
use bookshop_runtime::files::embedded::EmbeddedFiles;

/// The low bits of a form are a hash of the migrations. The high bits are their number.
const HASH_BITS: u32 = 48;

/// Returns the form for the migrations in `embedded`. Never 0.
pub(super) fn form(embedded: &EmbeddedFiles) -> u64 {
    let lines = embedded
        .migrations()
        .map(|(name, sql)| format!("{} {name}\n", digest(sql)));
    let lines: Vec<String> = lines.collect();
    let hash = super::form(&digest(lines.concat().as_bytes())) >> (u64::BITS - HASH_BITS);
    let count = u16::try_from(lines.len()).unwrap_or(u16::MAX);
    (u64::from(count) << HASH_BITS) | hash.max(1)
}

/// Returns whether a version of the form `own` can read a state of the form `stored`. It can if
/// the state has all of its migrations, even if later ones follow.
pub(super) fn reads(own: u64, stored: u64) -> bool {
    let count = own >> HASH_BITS;
    own == stored || count == 0 || count < stored >> HASH_BITS
}

#[cfg(test)]
mod tests {
    use super::*;
    use bookshop_runtime::files::embedded::append;

    fn of(preamble: &[u8; 8], migrations: &[&str]) -> u64 {
        let mut component = preamble.to_vec();
        for (number, sql) in migrations.iter().enumerate() {
            append(
                &mut component,
                &format!("/migrations/{number}.sql"),
                sql.as_bytes(),
            );
        }
        form(&EmbeddedFiles::read(&component).expect("valid sections"))
    }

    #[test]
    fn the_form_depends_only_on_the_migrations() {
        assert_eq!(of(b"old code", &["a"]), of(b"new code", &["a"]));
        assert_ne!(of(b"old code", &["a"]), of(b"old code", &["b"]));
        assert_ne!(of(b"old code", &[]), 0);
    }

    #[test]
    fn a_version_waits_only_for_its_own_migrations() {
        let of = |migrations: &[&str]| of(b"any code", migrations);
        let (none, one, two) = (of(&[]), of(&["a"]), of(&["a", "b"]));
        assert!(reads(none, 0) && reads(one, one) && reads(one, two));
        assert!(!reads(one, 0) && !reads(one, none) && !reads(two, one));
        assert!(!reads(of(&["edited"]), one));
    }
}
