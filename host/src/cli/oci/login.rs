//! Answers a registry's authentication challenge, and gives `oci-client` a password or a token.
//!
//! `oci-client` can fetch tokens itself, but it hides the token service's status, has no identity
//! tokens, and sends a password to any realm, even unencrypted.

use super::credentials;
use super::error::Fault;
use bookshop_config::Artifact;
use bookshop_os::http::{Client, Options, Proxies, retry_after};
use bookshop_os::{Os, task};
use bytes::Bytes;
use docker_credential::DockerCredential::{self, IdentityToken, UsernamePassword};
use http::{HeaderValue, Request, Response, StatusCode, header};
use oci_client::secrets::RegistryAuth;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Url;
use serde::Deserialize;
use std::sync::Arc;

const RESPONSE_BYTES_MAX: usize = 1 << 20;
const REDIRECTS_MAX: usize = 5;

/// Authentication for a registry.
pub(super) struct Login {
    pub auth: RegistryAuth,
    /// Advice for the user if the registry refuses the login.
    pub advice: String,
}

#[derive(Deserialize)]
struct Token {
    token: Option<String>,
    access_token: Option<String>,
}

/// Logs in to the registry at `origin` for `scope`. Credentials are read only if the registry
/// requests them.
///
/// # Errors
/// The registry or its token service is unavailable, or refuses.
pub(super) async fn log_in(
    artifact: &Artifact,
    origin: &str,
    scope: &str,
    os: &Os,
) -> Result<Login, Fault> {
    let options = Options {
        proxies: Proxies::from_environment(),
        ..Options::default()
    };
    let client = Client::new(options, os);
    let base = Url::parse(&format!("{origin}/v2/"));
    let base = base.map_err(|error| Fault::Refused(format!("its address is invalid: {error}")))?;
    let response = get(&client, base.clone(), None).await?;
    if Fault::is_temporary(response.status()) {
        return Err(fault("it", &response, os));
    }
    let headers = response.headers().get_all(header::WWW_AUTHENTICATE);
    let challenges = headers.iter().filter_map(|value| value.to_str().ok());
    let challenges = challenges.filter_map(|value| http_auth::parse_challenges(value).ok());
    let challenges: Vec<_> = challenges.flatten().collect();
    let registry = &artifact.registry;
    let advice = format!("run `docker login {registry}` or `podman login {registry}`");
    if challenges.is_empty() && response.status() != StatusCode::UNAUTHORIZED {
        let auth = RegistryAuth::Anonymous;
        return Ok(Login { auth, advice });
    }
    let (wanted, disk) = (artifact.clone(), Arc::clone(&os.disk));
    let found = task::blocking(move || credentials::find(&wanted, disk.as_ref())).await;
    // A broken helper must not block access to public artifacts.
    let (credential, advice) = match found.unwrap_or_else(|error| Err(error.to_string())) {
        Ok(None) => (None, format!("no login is stored; {advice}")),
        Ok(found) => (found, format!("the stored login is not accepted; {advice}")),
        Err(reason) => (None, format!("the login cannot be read from {reason}")),
    };
    let mut challenges = challenges.iter();
    let Some(bearer) = challenges.find(|it| it.scheme.eq_ignore_ascii_case("bearer")) else {
        let auth = match credential {
            Some(UsernamePassword(name, password)) => RegistryAuth::Basic(name, password),
            Some(IdentityToken(_)) | None => RegistryAuth::Anonymous,
        };
        return Ok(Login { auth, advice });
    };
    let parameter = |name: &str| {
        let mut parameters = bearer.params.iter();
        let found = parameters.find(|(key, _)| key.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.to_unescaped())
    };
    let realm = resolve(&base, &parameter("realm").unwrap_or_default())?;
    let mut fields = vec![("scope", scope.to_owned())];
    fields.extend(parameter("service").map(|service| ("service", service)));
    let response = request_token(&client, realm, fields, credential).await?;
    match response.status().as_u16() {
        200 => {}
        400 | 401 | 403 => return Err(Fault::Refused(format!("access is denied: {advice}"))),
        _ => return Err(fault("its token service", &response, os)),
    }
    let token = serde_json::from_slice::<Token>(response.body()).ok();
    let token = token.and_then(|it| it.token.filter(|it| !it.is_empty()).or(it.access_token));
    let token = token.filter(|token| HeaderValue::from_str(token).is_ok());
    let token =
        token.ok_or_else(|| Fault::Refused("its token service returned no token".into()))?;
    let auth = RegistryAuth::Bearer(token);
    Ok(Login { auth, advice })
}

async fn request_token(
    client: &Client,
    mut realm: Url,
    mut fields: Vec<(&str, String)>,
    credential: Option<DockerCredential>,
) -> Result<Response<Bytes>, Fault> {
    let authorization = match credential {
        Some(UsernamePassword(name, password)) => {
            let pair = data_encoding::BASE64.encode(format!("{name}:{password}").as_bytes());
            Some(format!("Basic {pair}"))
        }
        None => None,
        // An identity token is an OAuth 2 refresh token.
        Some(IdentityToken(token)) => {
            fields.extend([
                ("grant_type", "refresh_token".to_owned()),
                ("client_id", env!("CARGO_PKG_NAME").to_owned()),
                ("refresh_token", token),
            ]);
            let encode = |(name, value): &(&str, String)| {
                format!("{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC))
            };
            let form = fields.iter().map(encode).collect::<Vec<_>>().join("&");
            let request = Request::post(realm.as_str())
                .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
            return send(client, request, form.into()).await;
        }
    };
    realm.query_pairs_mut().extend_pairs(fields);
    get(client, realm, authorization).await
}

/// Follows redirects. `authorization` goes only to the origin of `url`.
async fn get(
    client: &Client,
    mut url: Url,
    authorization: Option<String>,
) -> Result<Response<Bytes>, Fault> {
    let origin = url.origin();
    for _ in 0..=REDIRECTS_MAX {
        let mut request = Request::get(url.as_str());
        if let Some(value) = authorization.as_ref().filter(|_| url.origin() == origin) {
            request = request.header(header::AUTHORIZATION, value);
        }
        let response = send(client, request, Bytes::new()).await?;
        let location = response.headers().get(header::LOCATION);
        match location.and_then(|location| location.to_str().ok()) {
            Some(location) if response.status().is_redirection() => url = resolve(&url, location)?,
            _ => return Ok(response),
        }
    }
    Err(Fault::Refused("too many redirects".into()))
}

async fn send(
    client: &Client,
    request: http::request::Builder,
    body: Bytes,
) -> Result<Response<Bytes>, Fault> {
    let request = request.body(body);
    let request = request.map_err(|error| Fault::Refused(format!("invalid URL: {error}")))?;
    let response = client.fetch(request, RESPONSE_BYTES_MAX).await;
    response.map_err(|error| Fault::network(&error))
}

fn fault(who: &str, response: &Response<Bytes>, os: &Os) -> Fault {
    let delay = retry_after(response.headers(), os.clock.as_ref());
    Fault::status(who, response.status(), response.body(), delay)
}

/// Resolves `to` against `from`, refusing any downgrade from HTTPS.
fn resolve(from: &Url, to: &str) -> Result<Url, Fault> {
    let url = from.join(to).ok().filter(|_| !to.is_empty());
    let url = url.filter(|url| ["https", from.scheme()].contains(&url.scheme()));
    url.ok_or_else(|| Fault::Refused(format!("it refers to {to:?}, which is not an HTTPS URL")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_never_moves_from_https_to_http() {
        let check = |from: &str, to: &str, expected: Option<&str>| {
            let url = resolve(&Url::parse(from).unwrap(), to).ok();
            assert_eq!(url.as_ref().map(Url::as_str), expected, "{to}");
        };
        let from = "https://a.test/v2/";
        check(from, "/token?y=1", Some("https://a.test/token?y=1"));
        check(from, "https://b.test/x", Some("https://b.test/x"));
        check(from, "http://b.test/x", None);
        check(from, "ftp://b.test/x", None);
        check(from, "", None);
        check("http://localhost/v2/", "/x", Some("http://localhost/x"));
    }
}
