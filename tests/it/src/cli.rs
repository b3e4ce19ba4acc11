//! The commands, their messages and the manual.

mod advice;
mod commands;
mod config_errors;
mod conformance;
mod dev;
mod exec;
mod languages;
mod test_command;
mod tour;
