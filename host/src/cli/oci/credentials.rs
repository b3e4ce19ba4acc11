//! Finds the registry credentials that `docker login` or `podman login` stored, in a file or behind
//! a credential helper.
//!
//! `docker_credential` decodes entries and runs helpers. This module chooses the file and the
//! entry.

use super::registry::DOCKER_HUB;
use bookshop_config::Artifact;
use bookshop_os::http::excerpt;
use bookshop_os::{Disk, process};
use docker_credential::{CredentialRetrievalError, DockerCredential, get_credential_from_reader};
use serde_json::Value;
use std::io;
use std::path::PathBuf;

/// The name under which Docker stores the credentials for Docker Hub.
const DOCKER_HUB_KEY: &str = "https://index.docker.io/v1/";

/// Returns the credentials from the first file that has any for the artifact. May block while a
/// helper runs.
///
/// # Errors
/// No file has credentials, and a file or a helper failed.
pub(super) fn find(
    artifact: &Artifact,
    disk: &dyn Disk,
) -> Result<Option<DockerCredential>, String> {
    let mut failure = None;
    for file in files() {
        let found = match disk.read(&file) {
            Ok(text) => in_file(&text, artifact),
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => Err(error.to_string()),
        };
        match found {
            Ok(None) => {}
            Ok(found) => return Ok(found),
            Err(reason) => failure = failure.or(Some(format!("{}: {reason}", file.display()))),
        }
    }
    failure.map_or(Ok(None), Err)
}

/// Returns the credential files in the order in which podman reads them.
fn files() -> Vec<PathBuf> {
    let variable = |name: &str| {
        let value = process::variable(name).filter(|value| !value.is_empty());
        value.map(PathBuf::from)
    };
    let home = |folder: &str| variable("HOME").map(|home| home.join(folder));
    let podman = |folder: PathBuf| folder.join("containers/auth.json");
    let docker = |folder: PathBuf| folder.join("config.json");
    let without_session = format!("/run/containers/{}/auth.json", process::user());
    let found = [
        variable("REGISTRY_AUTH_FILE"),
        Some(variable("XDG_RUNTIME_DIR").map_or(without_session.into(), podman)),
        variable("XDG_CONFIG_HOME").or(home(".config")).map(podman),
        variable("DOCKER_CONFIG").map(docker),
        home(".docker").map(docker),
    ];
    found.into_iter().flatten().collect()
}

fn in_file(text: &[u8], artifact: &Artifact) -> Result<Option<DockerCredential>, String> {
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    if text.trim_ascii().is_empty() {
        return Ok(None);
    }
    let file = serde_json::from_slice::<Value>(text);
    let mut file = file.map_err(|error| format!("invalid JSON: {error}"))?;
    drop_empty_texts(&mut file);
    let server = server(&file, artifact);
    let helper = file["credHelpers"][&server].as_str();
    let helper = helper.or(file["credsStore"].as_str()).unwrap_or_default();
    let helper = format!("the credential helper docker-credential-{helper}");
    match get_credential_from_reader(file.to_string().as_bytes(), &server) {
        // Some helpers return empty fields for an unknown server.
        Ok(DockerCredential::UsernamePassword(_, password)) if password.is_empty() => Ok(None),
        Ok(found) => Ok(Some(found)),
        Err(CredentialRetrievalError::NoCredentialConfigured) => Ok(None),
        Err(CredentialRetrievalError::HelperFailure { stdout, stderr, .. }) => {
            match stdout.contains("credentials not found") {
                true => Ok(None),
                false => Err(format!("{helper} failed: {}", excerpt(&(stderr + &stdout)))),
            }
        }
        Err(CredentialRetrievalError::HelperCommunicationError) => {
            Err(format!("{helper} cannot be run; is it on the PATH?"))
        }
        Err(error) => Err(error.to_string().to_lowercase()),
    }
}

/// Removes empty strings. Docker writes `"auth": ""` when it uses a helper, and `"credsStore": ""`
/// when it has none.
fn drop_empty_texts(value: &mut Value) {
    if let Value::Object(fields) = value {
        fields.retain(|_, field| field.as_str() != Some(""));
        fields.values_mut().for_each(drop_empty_texts);
    }
}

/// Returns the key to look up: a helper for the registry, else the longest namespace that has an
/// entry (`podman login HOST/team`), else the registry.
fn server(file: &Value, artifact: &Artifact) -> String {
    let registry = artifact.registry.to_ascii_lowercase();
    let mut hosts = vec![artifact.registry.as_str(), registry.as_str()];
    if DOCKER_HUB.contains(&registry.as_str()) {
        hosts = [DOCKER_HUB_KEY].into_iter().chain(DOCKER_HUB).collect();
    }
    let has = |section: &str, key: &str| !file[section][key].is_null();
    if let Some(host) = hosts.iter().find(|host| has("credHelpers", host)) {
        return (*host).to_owned();
    }
    let name = artifact.name.as_str();
    let namespaces = std::iter::successors(Some(name), |name| Some(name.rsplit_once('/')?.0));
    let keys = namespaces.flat_map(|name| hosts.iter().map(move |host| format!("{host}/{name}")));
    let mut keys = keys.chain(hosts.iter().map(|host| (*host).to_owned()));
    keys.find(|key| has("auths", key))
        .unwrap_or_else(|| hosts[0].to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each of `keys` has a login whose user name is the key.
    #[track_caller]
    fn check(keys: &[&str], artifact: &str, expected: Option<&str>) {
        let entry = |key: &&str| {
            let login = serde_json::json!({ "username": key, "password": "p", "auth": "" });
            ((*key).to_owned(), login)
        };
        let auths: serde_json::Map<_, _> = keys.iter().map(entry).collect();
        let file = serde_json::json!({ "auths": auths, "credsStore": "" });
        let file = format!("\u{feff}{file}\r\n");
        let found = in_file(file.as_bytes(), &artifact.parse().unwrap());
        let login = |key: &str| DockerCredential::UsernamePassword(key.into(), "p".into());
        assert_eq!(found, Ok(expected.map(login)));
    }

    #[test]
    fn the_most_specific_entry_of_the_registry_is_used() {
        let url = "https://a.test/v1/";
        check(&[url, "b.test"], "a.test/x", Some(url));
        check(&["a.test"], "A.test/x", Some("a.test"));
        check(&["a.test"], "a.test:5000/x", None);
        let keys = ["a.test", "a.test/team", "a.test/team/x"];
        check(&keys, "a.test/team/x", Some("a.test/team/x"));
        check(&keys, "a.test/team/y", Some("a.test/team"));
        check(&keys, "a.test/teams/y", Some("a.test"));
        check(&keys[1..], "a.test/other/y", None);
    }

    #[test]
    fn all_names_of_docker_hub_share_their_logins() {
        for key in [DOCKER_HUB_KEY, "docker.io", "docker.io/ann"] {
            for host in DOCKER_HUB {
                check(&[key], &format!("{host}/ann/x"), Some(key));
            }
        }
    }
}
