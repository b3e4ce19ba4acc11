//! Handlers for the JSON routes of the admin interface, which [`Route`](super::routes::Route)
//! lists.

use crate::client::{COMPONENT_MEDIA, COMPONENTS_PATH};
use crate::console::queue::QueueFilter;
use crate::groups::changes::MembershipOperation;
use crate::lifecycle::Change;
use crate::parent::HostRequest;
use crate::{
    Admin, AdminError, chaos, console, control, data, groups, lifecycle, logs, restart, rollback,
    status, stores, traces,
};
use bookshop_os::clock::{Elapsed, timeout};
use http::{Method, Request, header};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Duration;

/// Body size limit. The largest request holds a 256 KiB cluster file and its component digests.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Body size limit for store values. A value can be 1 MB, and JSON needs up to six characters per
/// byte.
const VALUES_BYTES_MAX: usize = 8 << 20;
/// Timeout for receiving the whole body, sized for a local client. Component uploads have a
/// separate timeout.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// Executes a request and returns the response body.
///
/// # Errors
/// See [`AdminError`].
pub(crate) async fn carry_out(
    admin: &Admin,
    request: Request<Incoming>,
) -> Result<Value, AdminError> {
    check(&request)?;
    let (path, query) = (
        request.uri().path().to_owned(),
        query(request.uri().query().unwrap_or_default()),
    );
    let is_own = match query.get("scope").map(String::as_str) {
        None => false,
        Some("host") => true,
        Some(other) => {
            return Err(AdminError::Invalid(format!(
                "invalid scope {other:?}; use host, or omit the parameter"
            )));
        }
    };
    let segments: Vec<&str> = path.split('/').skip(1).collect();
    match (request.method(), segments.as_slice()) {
        (&Method::GET, ["v1", "status"]) if is_own => Ok(json!(status::own(admin))),
        (&Method::GET, ["v1", "status"]) => Ok(status::cluster(admin).await),
        (&Method::GET, ["v1", "queues"]) => {
            let depths = console::queue::depths(admin, QueueFilter::All)
                .await
                .into_iter();
            let queue = |(service, entries)| json!({ "service": service, "entries": BTreeMap::from(entries) });
            Ok(depths.map(queue).collect())
        }
        (&Method::GET, ["v1", "logs"]) => logs::read(admin, &query).await,
        (&Method::GET, ["v1", "traces"]) => traces::list(admin, &query, is_own).await,
        (&Method::GET, ["v1", "traces", id]) if is_own => traces::own(admin, id, &query),
        (&Method::GET, ["v1", "traces", id]) => Ok(json!(traces::call_tree(admin, id).await?)),
        (&Method::GET, ["v1", "console"]) if is_own => {
            console::host_report::answer(admin, &query).await
        }
        (&Method::POST, ["v1", "console", "queue", verb @ ("redrive" | "discard")]) => {
            let decision = body(admin, request).await?;
            console::queue::decide(admin, verb, &decision).await
        }
        (&Method::POST, ["v1", "services", name, verb @ ("stop" | "start")]) => {
            if is_own {
                lifecycle::own(admin, name, change(verb)).await
            } else {
                lifecycle::everywhere(admin, name, change(verb)).await
            }
        }
        (&Method::GET, ["v1", "data"]) => Ok(json!(data::show(admin).await)),
        (&Method::GET, ["v1", "control"]) => Ok(json!(control::show(admin).await?)),
        (&Method::GET, ["v1", "control", "revisions", revision]) => {
            Ok(json!(control::at(admin, revision).await?))
        }
        (&Method::POST, ["v1", "control", "revisions", revision, "restore"]) => {
            Ok(json!(rollback::to_revision(admin, revision).await?))
        }
        (&Method::POST, ["v1", "control", "trials", service, verb @ ("end" | "take")]) => Ok(
            json!(rollback::trial(admin, service, *verb == "take").await?),
        ),
        (&Method::POST, ["v1", "control", "components"]) => {
            Ok(json!(control::keep(admin, request.into_body()).await?))
        }
        (&Method::POST, ["v1", "control", "components", "missing"]) => {
            let wanted: control::MissingComponentsRequest = body(admin, request).await?;
            Ok(json!(control::missing(admin, wanted.digests).await?))
        }
        (&Method::POST, ["v1", "control", "fits"]) => {
            let candidate = body(admin, request).await?;
            Ok(json!(control::fits(admin, candidate).await?))
        }
        (&Method::POST, ["v1", "control", "apply"]) => {
            let apply = body(admin, request).await?;
            Ok(json!(control::apply(admin, &apply).await?))
        }
        (&Method::GET, ["v1", "chaos"]) if is_own => Ok(json!(chaos::faults(admin)?)),
        (&Method::GET, ["v1", "chaos"]) => Ok(json!(chaos::fan_out::faults(admin).await?)),
        (&Method::POST, ["v1", "chaos"]) => {
            let injection = body(admin, request).await?;
            if is_own {
                Ok(json!(chaos::inject(admin, &injection)?))
            } else {
                chaos::fan_out::inject(admin, &injection).await
            }
        }
        (&Method::POST, ["v1", "chaos", "heal"]) => {
            let healing = body(admin, request).await?;
            if is_own {
                Ok(json!(chaos::heal(admin, &healing)?))
            } else {
                chaos::fan_out::heal(admin, &healing).await
            }
        }
        (&Method::POST, ["v1", "chaos", "services", name, verb @ ("stop" | "start")]) => {
            let place = body(admin, request).await?;
            chaos::fan_out::service(admin, name, change(verb), &place).await
        }
        (
            &Method::POST,
            [
                "v1",
                "stores",
                name,
                verb @ ("list" | "get" | "set" | "delete"),
            ],
        ) => store(admin, name, verb, request).await,
        (&Method::POST, ["v1", "chaos", "hosts", name, "kill"]) => {
            chaos::kill::host(admin, name).await
        }
        (&Method::GET, ["v1", "groups", name]) => Ok(json!(groups::members(admin, name).await?)),
        (&Method::GET, ["v1", "groups", name, "members"]) => groups::members_own(admin, name).await,
        (&Method::POST, ["v1", "groups", name, verb @ ("add" | "remove")]) => {
            let target = body(admin, request).await?;
            let verb = match *verb {
                "add" => MembershipOperation::Add,
                _ => MembershipOperation::Remove,
            };
            if is_own {
                groups::changes::here(admin, name, verb, target).await
            } else {
                groups::changes::anywhere(admin, name, verb, target).await
            }
        }
        (&Method::POST, ["v1", "groups", name, "snapshot"]) if is_own => {
            Ok(json!(groups::snapshots::here(admin, name).await?))
        }
        (&Method::POST, ["v1", "groups", name, "snapshot"]) => {
            Ok(json!(groups::snapshots::everywhere(admin, name).await?))
        }
        (&Method::POST, ["v1", "groups", name, "backup"]) if is_own => {
            groups::snapshots::keep_here(admin, name).await
        }
        (&Method::POST, ["v1", "groups", name, "backup"]) => {
            groups::snapshots::keep(admin, name).await
        }
        (&Method::POST, ["v1", "groups", name, "chunk"]) => {
            let asked = body(admin, request).await?;
            groups::snapshots::chunk(admin, name, asked).await
        }
        (&Method::POST, ["v1", "groups", name, "transfer"]) => {
            let transfer = body(admin, request).await?;
            if is_own {
                groups::transfer_own(admin, name, transfer).await
            } else {
                groups::transfer(admin, name, transfer).await
            }
        }
        (&Method::POST, ["v1", "hosts", name, "stop"]) => {
            host_request(admin, HostRequest::Stop((*name).to_owned())).await
        }
        (&Method::POST, ["v1", "hosts", name, "start"]) => {
            host_request(admin, HostRequest::Start((*name).to_owned())).await
        }
        (&Method::POST, ["v1", "hosts", name, "restart"]) => restart::host(admin, name).await,
        (method, _) => Err(AdminError::NotFound(format!(
            "no route for {method} {path}"
        ))),
    }
}

async fn store(
    admin: &Admin,
    name: &str,
    verb: &str,
    request: Request<Incoming>,
) -> Result<Value, AdminError> {
    Ok(match verb {
        "list" => json!(stores::list(admin, name, body(admin, request).await?).await?),
        "get" => json!(stores::get(admin, name, body(admin, request).await?).await?),
        "delete" => json!(stores::delete(admin, name, body(admin, request).await?).await?),
        _ => {
            let entries = body_within(admin, request, VALUES_BYTES_MAX).await?;
            json!(stores::set(admin, name, entries).await?)
        }
    })
}

/// Parses the last segment of a path that ends in `stop` or `start`.
fn change(verb: &str) -> Change {
    if verb == "stop" {
        Change::Stop
    } else {
        Change::Start
    }
}

async fn host_request(admin: &Admin, request: HostRequest) -> Result<Value, AdminError> {
    let message = admin
        .parent
        .request(request)
        .await
        .map_err(|error| AdminError::Refused(error.to_string()))?;
    Ok(json!({ "message": message }))
}

fn check<B>(request: &Request<B>) -> Result<(), AdminError> {
    let media = request
        .headers()
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok()?.split(';').next())
        .map(str::trim);
    // A cross-origin page cannot send either type without a CORS preflight.
    let needed = match request.uri().path() {
        COMPONENTS_PATH => COMPONENT_MEDIA,
        _ => "application/json",
    };
    if request.method() != Method::GET && media != Some(needed) {
        return Err(AdminError::Invalid(format!(
            "a POST to {} needs the header Content-Type: {needed}",
            request.uri().path()
        )));
    }
    Ok(())
}

async fn body<T: serde::de::DeserializeOwned>(
    admin: &Admin,
    request: Request<Incoming>,
) -> Result<T, AdminError> {
    body_within(admin, request, BODY_BYTES_MAX).await
}

async fn body_within<T: serde::de::DeserializeOwned>(
    admin: &Admin,
    request: Request<Incoming>,
    bytes_max: usize,
) -> Result<T, AdminError> {
    let read = Limited::new(request.into_body(), bytes_max).collect();
    let read = timeout(admin.os.clock.as_ref(), BODY_TIMEOUT, read).await;
    let late = |Elapsed| {
        let seconds = BODY_TIMEOUT.as_secs();
        AdminError::Invalid(format!(
            "the request body did not arrive within {seconds} s"
        ))
    };
    let bytes = read
        .map_err(late)?
        .map_err(|error| AdminError::Invalid(format!("cannot read the request: {error}")))?
        .to_bytes();
    serde_json::from_slice(&bytes)
        .map_err(|error| AdminError::Invalid(format!("invalid request body: {error}")))
}

/// Parses a query string.
fn query(text: &str) -> BTreeMap<String, String> {
    text.split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(key, value)| (key.to_owned(), decoded(value)))
        .collect()
}

/// Percent-decodes a value, replacing invalid UTF-8.
fn decoded(value: &str) -> String {
    let mut parts = value.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let digits = part.get(..2);
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => {
                bytes.push(byte);
                bytes.extend(&part.as_bytes()[2..]);
            }
            None => {
                bytes.push(b'%');
                bytes.extend(part.as_bytes());
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::query;

    #[test]
    fn values_of_a_query_are_decoded() {
        let query = query("a=1&text=a%26b%3D%C3%BC%201&odd=100%&x=%zz%4&none");
        let of = |name: &str| query.get(name).map(String::as_str);
        assert_eq!(
            ["a", "text", "odd", "x", "none"].map(of),
            [
                Some("1"),
                Some("a&b=ü 1"),
                Some("100%"),
                Some("%zz%4"),
                None
            ]
        );
    }
}
