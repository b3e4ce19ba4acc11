//! Request and response bodies for customer accounts.

use crate::bindings::bookshop::shop::accounts::{Account, Session};
use crate::json::{self, Problem, Reader};
use crate::refusal::Refusal;
use crate::timestamp;
use serde::Serialize;

/// Maximum size of a form field, in bytes. The accounts service enforces tighter limits, with
/// better messages.
const TEXT_BYTES_MAX: usize = 1000;

/// The registration form or, without a name, the login form. Missing fields are empty, so that the
/// service rejects them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Form {
    /// The customer's name.
    pub name: String,
    /// The e-mail address.
    pub contact: String,
    /// The password.
    pub password: String,
}

/// Parses the form. Unknown fields are ignored.
///
/// # Errors
/// [`Refusal::InvalidRequest`]: the body is not a JSON object, or a field is not a string or
/// exceeds 1,000 bytes. The message includes the field's path.
pub fn parse(body: &[u8]) -> Result<Form, Refusal> {
    json::read(body, |reader| {
        let mut form = Form::default();
        reader.object(|reader, name| {
            match name {
                "name" => form.name = text(reader)?,
                "contact" => form.contact = text(reader)?,
                "password" => form.password = text(reader)?,
                _ => reader.skip()?,
            }
            Ok(())
        })?;
        Ok(form)
    })
}

fn text(reader: &mut Reader) -> Result<String, Problem> {
    let text = reader.optional(Reader::text)?.unwrap_or_default();
    if text.len() > TEXT_BYTES_MAX {
        let problem = format!("has more than {TEXT_BYTES_MAX} bytes");
        return Err(Problem::wrong(problem));
    }
    Ok(text)
}

/// The JSON response to a login.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LoggedIn<'a> {
    token: &'a str,
    expires_at: String,
    account: Person<'a>,
}

/// A customer.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Person<'a> {
    name: &'a str,
    contact: &'a str,
    created_at: String,
}

impl<'a> From<&'a Session> for LoggedIn<'a> {
    fn from(session: &'a Session) -> Self {
        Self {
            token: &session.token,
            expires_at: timestamp::format(session.expires_at_ms),
            account: Person::from(&session.account),
        }
    }
}

impl<'a> From<&'a Account> for Person<'a> {
    fn from(account: &'a Account) -> Self {
        Self {
            name: &account.name,
            contact: &account.contact,
            created_at: timestamp::format(account.created_at_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[track_caller]
    fn check(body: &str, expected: Result<[&str; 3], &str>) {
        let expected = expected
            .map(|[name, contact, password]| Form {
                name: name.into(),
                contact: contact.into(),
                password: password.into(),
            })
            .map_err(|problem| Refusal::InvalidRequest(problem.into()));
        assert_eq!(parse(body.as_bytes()), expected);
    }

    #[test]
    fn a_form_has_three_texts_and_what_is_missing_is_empty() {
        check(
            r#"{"name": "Ann", "contact": "ann@example.com", "password": "secret", "more": 1}"#,
            Ok(["Ann", "ann@example.com", "secret"]),
        );
        check(r#"{"contact": null}"#, Ok(["", "", ""]));
        check("[]", Err("$ must be an object, but is an array"));
        check(
            r#"{"password": 12345678}"#,
            Err("$.password must be a string, but is a number"),
        );
    }

    #[test]
    fn a_text_has_at_most_1000_bytes() {
        let body = |bytes: usize| format!(r#"{{"name": "{}"}}"#, "n".repeat(bytes));
        check(&body(1000), Ok([&"n".repeat(1000), "", ""]));
        check(&body(1001), Err("$.name has more than 1000 bytes"));
    }

    #[test]
    fn a_session_has_token_end_and_account() {
        let session = Session {
            token: "abc".into(),
            expires_at_ms: 86_400_000,
            account: Account {
                name: "Ann".into(),
                contact: "ann@example.com".into(),
                created_at_ms: 0,
            },
        };
        let answer =
            serde_json::to_value(LoggedIn::from(&session)).expect("sessions serialize to JSON");
        let account = json!({"name": "Ann", "contact": "ann@example.com", "createdAt": "1970-01-01T00:00:00.000Z"});
        assert_eq!(
            answer,
            json!({"token": "abc", "expiresAt": "1970-01-02T00:00:00.000Z", "account": account})
        );
    }
}
