//! Passwords that an attacker tries first.

/// Words that are guessed early, alone or with digits and punctuation around them.
const WORDS: &str = "abc abcd admin administrator baseball basketball books bookshop bookstore changeme charlie chocolate computer default dragon \
    football freedom hello iloveyou internet letmein login master michael monkey mypassword pass passwd password princess qwe qwer qwerty secret \
    shadow starwars sunshine superman test testing trustno user welcome whatever";

/// Character and keyboard sequences. Any substring, forward or backward, is guessed early.
const RUNS: [&str; 7] = [
    "01234567890123456789",
    "12345678910",
    "abcdefghijklmnopqrstuvwxyz",
    "qwertyuiopasdfghjklzxcvbnm",
    "1q2w3e4r5t6y7u8i9o0p",
    "q1w2e3r4t5y6u7i8o9p0",
    "1qaz2wsx3edc4rfv",
];

/// A password that repeats a pattern of up to this length is no stronger than the pattern.
const PERIOD_MAX: usize = 4;

/// Returns whether a password is a common word, a sequence, a repetition, or one of the customer's
/// publicly known details in `personal`.
pub fn is_weak(password: &str, personal: &[&str]) -> bool {
    let password = password.to_lowercase();
    let characters: Vec<char> = password.chars().collect();
    let repeats = |period: usize| {
        characters
            .iter()
            .skip(period)
            .zip(&characters)
            .all(|(a, b)| a == b)
    };
    let reversed: String = characters.iter().rev().collect();
    let core = password.trim_matches(|it: char| !it.is_alphabetic());
    let spelled: String = core.chars().map(letter).collect();
    let is_password = |word: &str| word == password || word == core || word == spelled;
    (1..=PERIOD_MAX).any(repeats)
        || RUNS
            .iter()
            .any(|run| run.contains(&password) || run.contains(&reversed))
        || WORDS.split_whitespace().any(is_password)
        || personal
            .iter()
            .any(|word| is_password(&word.to_lowercase()))
}

/// Returns the letter that a digit or symbol commonly replaces.
fn letter(character: char) -> char {
    match character {
        '@' | '4' => 'a',
        '3' => 'e',
        '1' | '!' => 'i',
        '0' => 'o',
        '$' | '5' => 's',
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_and_personal_passwords_are_weak() {
        let personal = ["Ann Example", "ann@example.com", "ann"];
        let weak = "password P@ssw0rd Password123! 12345678 987654321 qwertyuiop aaaaaaaa 12341234 abcd1234 ann@example.com Ann19900101";
        for password in weak.split(' ') {
            assert!(is_weak(password, &personal), "{password}");
        }
        for password in [
            "correct horse",
            "a long password",
            "sõnajalaõis",
            "804 117 2296",
        ] {
            assert!(!is_weak(password, &personal), "{password}");
        }
    }
}
