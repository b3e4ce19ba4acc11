//! The bookshop, and its counted costs.

mod checkout;
mod costs;
mod costs_command;
mod executions;
