use super::*;
use bookshop_os::BlockDisk;
use bookshop_os::fake::disk::SimDisk;
use std::path::Path;

fn check(bytes: &[u8], expected: bool) {
    let disk = SimDisk::new(1);
    disk.create_folder(Path::new("/compiled"))
        .expect("an empty disk");
    let file = disk.create(Path::new("/compiled/code")).expect("room");
    file.write_at(0, bytes).expect("room");
    assert_eq!(is_whole(file.as_ref()).expect("readable"), expected);
}

#[test]
fn no_bit_of_compiled_code_changes_and_no_byte_is_missing_unnoticed() {
    let whole = seal(b"machine code".to_vec());
    check(&whole, true);
    check(&seal(vec![7; 3 << 20]), true);
    for at in 0..whole.len() {
        let mut changed = whole.clone();
        changed[at] ^= 1 << (at % 8);
        check(&changed, false);
        check(&whole[..at], false);
    }
}
