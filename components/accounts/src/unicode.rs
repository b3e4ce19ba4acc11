//! The forms in which different keyboards and systems write the same text.

use unicode_normalization::UnicodeNormalization;

/// The form in which passwords are hashed: NFKC, which is the same for all four normal forms of a text.
pub fn normalized(text: &str) -> String {
    text.nfkc().collect()
}

/// The text as typed, then its other normal forms. Earlier versions hashed passwords and addresses as typed, so an account may have any of them.
pub fn forms(text: &str) -> Vec<String> {
    let mut forms = vec![text.to_owned()];
    for form in [normalized(text), text.nfc().collect(), text.nfd().collect()] {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}
