//! Validation of the registration and login fields.

use crate::bindings::exports::bookshop::shop::accounts::{Account, AccountError};
use crate::unicode;
use crate::weak::is_weak;
use checkout::is_email;
use std::ops::RangeInclusive;

/// Lengths in characters.
const NAME: RangeInclusive<usize> = 1..=200;
const PASSWORD: RangeInclusive<usize> = 8..=200;

/// No normal form of a valid password is longer, so longer inputs are not normalized.
const PASSWORD_BYTES_MAX: usize = 4_096;

/// Validates a name and trims surrounding whitespace.
///
/// # Errors
/// The name is invalid.
pub fn name(text: &str) -> Result<&str, AccountError> {
    let name = text.trim();
    if !NAME.contains(&name.chars().count()) {
        return Err(invalid("name", "A name must have 1 to 200 characters."));
    }
    if name.contains(char::is_control) {
        return Err(invalid("name", "A name must be a single line of text."));
    }
    Ok(name)
}

/// Validates an e-mail address and trims surrounding whitespace.
///
/// # Errors
/// The address is invalid.
pub fn contact(text: &str) -> Result<&str, AccountError> {
    let contact = text.trim();
    if is_email(contact) {
        Ok(contact)
    } else {
        let message = "Enter an e-mail address, such as ann@example.com.";
        Err(invalid("contact", message))
    }
}

/// Returns the forms in which a login password may have been hashed.
///
/// # Errors
/// The password is too short or too long.
pub fn password(text: &str) -> Result<Vec<String>, AccountError> {
    let forms = (text.len() <= PASSWORD_BYTES_MAX).then(|| unicode::forms(text));
    let forms = forms.filter(|forms| forms.iter().any(|form| has_password_length(form)));
    forms.ok_or_else(wrong_password_length)
}

/// Validates a new account's password and returns the form to hash.
///
/// # Errors
/// The password is too short, too long or easy to guess.
pub fn new_password(text: &str, account: &Account) -> Result<String, AccountError> {
    let password = (text.len() <= PASSWORD_BYTES_MAX).then(|| unicode::normalized(text));
    let password = password.filter(|it| has_password_length(it));
    let password = password.ok_or_else(wrong_password_length)?;
    let mailbox = account.contact.split('@').next().unwrap_or_default();
    if is_weak(&password, &[&account.name, &account.contact, mailbox]) {
        let message =
            "This password is too easy to guess. Choose another, such as several unrelated words.";
        return Err(invalid("password", message));
    }
    Ok(password)
}

fn has_password_length(text: &str) -> bool {
    PASSWORD.contains(&text.chars().count())
}

fn wrong_password_length() -> AccountError {
    invalid("password", "A password must have 8 to 200 characters.")
}

/// Returns the error for an invalid field.
pub fn invalid(field: &str, message: &str) -> AccountError {
    AccountError::Invalid((field.into(), message.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(read: fn(&str) -> Result<&str, AccountError>, good: &[&str], bad: &[&str]) {
        for text in good {
            assert_eq!(read(text), Ok(text.trim()));
        }
        for text in bad {
            let refused = matches!(read(text), Err(AccountError::Invalid(_)));
            assert!(refused, "{text:?}");
        }
    }

    #[test]
    fn a_name_is_a_line_in_any_script() {
        let long = "ж".repeat(200);
        let names = [" Ann ", "Õnne Mägi", "王小明", "محمد", "👩‍👩‍👧", &long];
        check(
            name,
            &names,
            &["", " \n", "Ann\nLee", "Ann\0", &format!("{long}ж")],
        );
    }

    #[test]
    fn a_contact_is_an_address() {
        check(
            contact,
            &["ann@example.com\n"],
            &["", "ann", "a b@example.com"],
        );
    }

    #[test]
    fn the_password_of_a_log_in_needs_only_a_length() {
        let long = "🔑".repeat(200);
        check(
            |text| password(text).map(|_| text),
            &["12345678", "пароль12", &long, &"o\u{303}".repeat(200)],
            &["", "1234567", &format!("{long}1")],
        );
    }
}
