//! The applications for courses.

mod day1;
mod labs;
