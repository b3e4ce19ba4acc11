//! Names that WIT or the language of a service reserves.

use super::language::Language;
use super::service::Interface;
use crate::cli::wit::packages::is_identifier;

const RUST: &str = "abstract as async await become box break const continue crate do dyn else enum extern false final fn for gen if impl in let loop \
    macro match mod move mut override priv pub ref return self static struct super trait true try type typeof unsafe unsized use virtual where while yield";
/// Includes `greet`, which the template imports.
const JAVASCRIPT: &str = "arguments await break case catch class const continue debugger default delete do else enum eval export extends false finally \
    for function greet if implements import in instanceof interface let new null package private protected public return static super switch this \
    throw true try typeof var void while with yield";
/// The template has a class with the capitalized name.
const PYTHON: &str = "false none true";

/// Refuses an interface for which the template of `language` would not compile.
///
/// # Errors
/// Returns a message with the offending name.
pub(super) fn check(interface: &Interface, language: Language) -> Result<(), String> {
    let own = [interface.name.as_str()];
    let all: Vec<&str> = interface.package.split(':').chain(own).collect();
    let (reserved, used): (&str, &[&str]) = match language {
        Language::Rust => (RUST, &all),
        Language::Javascript | Language::Typescript => (JAVASCRIPT, &own),
        Language::Python => (PYTHON, &own),
        Language::Go | Language::C => ("", &[]),
    };
    let invalid = all.iter().find(|name| !is_identifier(&format!("%{name}")));
    let taken = used
        .iter()
        .find(|name| reserved.split(' ').any(|word| word == **name));
    let problem = match (invalid, taken) {
        (Some(name), _) => format!("{name} is not a valid WIT name"),
        (None, Some(name)) => format!("{name} is reserved in {}", language.title()),
        (None, None) => return Ok(()),
    };
    Err(format!(
        "{problem}, and the interface would be {interface}; choose another, for example shop:greeter/greeter"
    ))
}
