//! State on disk: crashes, full disks, restarts and backups.

mod backups;
mod big_state;
mod files;
mod full_disk;
pub mod hosts;
mod kills;
mod load;
mod mistakes;
mod restarts;
