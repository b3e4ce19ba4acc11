//! Segment sectors. Each one records the segment that it was written for and has its own checksum.
//!
//! ```text
//! 0   crc       u32  CRC-32C of the rest of the sector
//! 4   segment   u32  segment number at the time of the write
//! 8   position  u32  intended sector index within the segment
//! 12  part      u32  sector index within the batch; 0 starts a batch
//! 16  496 bytes of batch data
//! ```
//! Integers are little-endian. A disk writes a sector atomically, so each sector is current, older
//! (zeros, or left from the file's previous segment), misplaced or damaged. This distinguishes a
//! torn write, which leaves older sectors, from later corruption.

use super::Mutant;

/// The disk's atomic write unit.
pub(super) const SECTOR_BYTES: usize = 512;

/// Bytes of batch data per sector.
pub(super) const BODY_BYTES: usize = SECTOR_BYTES - HEADER_BYTES;

const HEADER_BYTES: usize = 16;

/// The part number of the segment header, which belongs to no batch.
pub(super) const PART_NONE: u32 = u32::MAX;

/// The classification of a sector.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Sector<'a> {
    /// Written for this segment and this position.
    Own {
        /// The sector's index within its batch.
        part: u32,
        /// The sector's batch data.
        body: &'a [u8],
    },
    /// Written for another position in this segment: a misdirected write.
    Misplaced,
    /// Not written since the file became this segment.
    Older,
    /// Corrupt: the bytes differ from those that were written.
    Damaged,
}

/// Fills in the header of a sector whose body is already written.
pub(super) fn seal(sector: &mut [u8], segment: u32, position: u32, part: u32) {
    sector[4..8].copy_from_slice(&segment.to_le_bytes());
    sector[8..12].copy_from_slice(&position.to_le_bytes());
    sector[12..16].copy_from_slice(&part.to_le_bytes());
    let crc = crc32c::crc32c(&sector[4..]);
    sector[..4].copy_from_slice(&crc.to_le_bytes());
}

pub(super) fn body(sector: &mut [u8]) -> &mut [u8] {
    &mut sector[HEADER_BYTES..]
}

/// Classifies the sector at `position` in `segment`.
pub(super) fn classify(
    sector: &[u8],
    segment: u32,
    position: u32,
    mutant: Option<Mutant>,
) -> Sector<'_> {
    let (head, body) = sector.split_at(HEADER_BYTES);
    let number =
        |at: usize| u32::from_le_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
    if number(0) != crc32c::crc32c(&sector[4..]) {
        // The CRC of all zeros is not zero, so a zeroed sector always takes this branch.
        return if sector.iter().all(|byte| *byte == 0) {
            Sector::Older
        } else {
            Sector::Damaged
        };
    }
    let written_for = number(4);
    if written_for == segment || mutant == Some(Mutant::AnyGeneration) {
        if number(8) != position {
            return Sector::Misplaced;
        }
        Sector::Own {
            part: number(12),
            body,
        }
    } else if written_for < segment {
        Sector::Older
    } else {
        Sector::Damaged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Seals a sector for segment 7, position 3, applies `change` and checks the classification.
    #[track_caller]
    fn check(change: impl FnOnce(&mut [u8]), segment: u32, position: u32, expected: &str) {
        let mut sector = vec![5; SECTOR_BYTES];
        seal(&mut sector, 7, 3, 2);
        change(&mut sector);
        let found = match classify(&sector, segment, position, None) {
            Sector::Own { part, body } => format!("part {part}, {} bytes", body.len()),
            Sector::Misplaced => "misplaced".to_owned(),
            Sector::Older => "older".to_owned(),
            Sector::Damaged => "damaged".to_owned(),
        };
        assert_eq!(found, expected);
    }

    #[test]
    fn a_sector_is_its_segments_own_or_older_or_out_of_place_or_damaged() {
        check(|_| {}, 7, 3, "part 2, 496 bytes");
        check(|_| {}, 9, 3, "older");
        check(|_| {}, 6, 3, "damaged");
        check(|_| {}, 7, 4, "misplaced");
        check(|_| {}, 9, 4, "older");
        check(|sector| sector.fill(0), 7, 3, "older");
    }

    #[test]
    fn every_flipped_bit_is_damage() {
        for bit in 0..SECTOR_BYTES * 8 {
            check(|sector| sector[bit / 8] ^= 1 << (bit % 8), 7, 3, "damaged");
        }
    }
}
