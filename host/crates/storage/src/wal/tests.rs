//! Tests of the log on a simulated disk: model checks, crashes, faults and injected bugs.

mod cases;
mod damage;
mod model;
mod random;
mod world;
