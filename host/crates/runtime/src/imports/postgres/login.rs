//! Starts a session: the startup message, then password, MD5 or SCRAM authentication.

use super::wire::{Fault, Wire};
use bookshop_config::capabilities::postgres::{Binding, Options};
use bookshop_os::process;
use fallible_iterator::FallibleIterator;
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;

/// The session's name in `pg_stat_activity`, unless the address gives another.
const APPLICATION: &str = "bookshop-host";

/// Identifies a session in a cancel request.
#[derive(Clone, Copy, Default)]
pub(super) struct CancelKey {
    /// The server process.
    pub process: i32,
    /// Proves that the request comes from the session's client.
    pub secret: i32,
}

/// Returns the initial settings of every session for an address.
pub(super) fn settings(options: &Options) -> [(&'static str, &str); 2] {
    let application = options.application.as_deref().unwrap_or(APPLICATION);
    [
        ("client_encoding", "UTF8"),
        ("application_name", application),
    ]
}

/// Logs in. `certificate_digest` is the channel binding data of a connection with TLS.
pub(super) async fn log_in(
    wire: &mut Wire,
    options: &Options,
    certificate_digest: Option<Vec<u8>>,
) -> Result<CancelKey, Fault> {
    let user = options.user.clone().or_else(process::user_name);
    let user = user.ok_or_else(|| lost("the address has no user name"))?;
    let mut parameters = vec![("user", user.as_str())];
    parameters.extend(settings(options));
    parameters.extend(options.database.as_deref().map(|name| ("database", name)));
    parameters.extend(options.settings.as_deref().map(|text| ("options", text)));
    frontend::startup_message(parameters, &mut wire.output)?;
    wire.flush().await?;

    match wire.next().await? {
        Some(Message::AuthenticationSasl(offer)) => {
            let mechanisms: Vec<&str> = offer.mechanisms().collect()?;
            let offers_binding = mechanisms.contains(&SCRAM_SHA_256_PLUS);
            scram(wire, options, offers_binding, certificate_digest).await?;
        }
        _ if options.binding == Binding::Require => return Err(lost(NO_BINDING)),
        Some(Message::AuthenticationOk) => {}
        Some(Message::AuthenticationCleartextPassword) => {
            frontend::password_message(password(options)?, &mut wire.output)?;
        }
        Some(Message::AuthenticationMd5Password(challenge)) => {
            let hash = md5_hash(user.as_bytes(), password(options)?, challenge.salt());
            frontend::password_message(hash.as_bytes(), &mut wire.output)?;
        }
        _ => return Err(lost(OTHER_METHOD)),
    }
    wire.flush().await?;

    let mut key = CancelKey::default();
    while let Some(message) = wire.next().await? {
        if let Message::BackendKeyData(data) = message {
            (key.process, key.secret) = (data.process_id(), data.secret_key());
        }
    }
    Ok(key)
}

async fn scram(
    wire: &mut Wire,
    options: &Options,
    offers_binding: bool,
    certificate_digest: Option<Vec<u8>>,
) -> Result<(), Fault> {
    let digest = certificate_digest.filter(|_| options.binding != Binding::Disable);
    let (mechanism, binding) = match digest {
        Some(digest) if offers_binding => (
            SCRAM_SHA_256_PLUS,
            ChannelBinding::tls_server_end_point(digest),
        ),
        _ if options.binding == Binding::Require => return Err(lost(NO_BINDING)),
        Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
        None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
    };
    let mut scram = ScramSha256::new(password(options)?, binding);
    frontend::sasl_initial_response(mechanism, scram.message(), &mut wire.output)?;
    wire.flush().await?;
    let Some(Message::AuthenticationSaslContinue(challenge)) = wire.next().await? else {
        return Err(lost(INCOMPLETE));
    };
    scram.update(challenge.data())?;
    frontend::sasl_response(scram.message(), &mut wire.output)?;
    wire.flush().await?;
    let Some(Message::AuthenticationSaslFinal(proof)) = wire.next().await? else {
        return Err(lost(INCOMPLETE));
    };
    Ok(scram.finish(proof.data())?)
}

const NO_BINDING: &str = "the server offers no channel binding, which the address requires";
const OTHER_METHOD: &str = "the server requests an unsupported authentication method; use scram-sha-256, md5, password or cert";
const INCOMPLETE: &str = "the server did not complete SCRAM authentication";

fn password(options: &Options) -> Result<&[u8], Fault> {
    let password = options.password.as_deref();
    password.ok_or_else(|| lost("the server requires a password, and the address has none"))
}

fn lost(message: &str) -> Fault {
    Fault::Lost(message.to_owned())
}
