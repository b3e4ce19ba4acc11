//! Unicode normalization, since keyboards and systems encode the same text differently.

use unicode_normalization::UnicodeNormalization;

/// Returns the NFKC form, in which passwords are hashed. It is the same for all four normal forms
/// of a string.
pub fn normalized(text: &str) -> String {
    text.nfkc().collect()
}

/// Returns the string as typed, followed by its other normal forms. Earlier versions hashed
/// passwords and addresses as typed, so an account may use any of these.
pub fn forms(text: &str) -> Vec<String> {
    let mut forms = vec![text.to_owned()];
    for form in [normalized(text), text.nfc().collect(), text.nfd().collect()] {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}
