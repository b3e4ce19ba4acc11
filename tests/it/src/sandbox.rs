//! Isolation and limits of guests.

mod cpu;
mod grants;
mod hostile;
pub mod hostile_host;
mod invalid_files;
mod limits;
mod linking;
mod output;
