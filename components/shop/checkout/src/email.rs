//! Syntax check for e-mail addresses.

/// The longest address that mail servers must accept (RFC 5321: 256 including the angle brackets).
const BYTES_MAX: usize = 254;

/// Returns whether `text` has the shape `local@label.label`. Any further check would require
/// sending a mail.
pub fn is_email(text: &str) -> bool {
    let Some((local, domain)) = text.split_once('@') else {
        return false;
    };
    text.len() <= BYTES_MAX
        && !local.is_empty()
        && !text.contains(|c: char| c.is_whitespace() || c.is_control())
        && !domain.contains('@')
        && domain.contains('.')
        && domain.split('.').all(|label| !label.is_empty())
}
