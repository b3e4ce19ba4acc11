//! The routes of the admin interface. Routing, 404 and 405 responses, authorization, the logging
//! of changes and the OpenAPI document all follow from [`ROUTES`].

use crate::auth::{Principal, Role};
use crate::console::events::Events;
use crate::console::page::File;
use crate::health::Probe;
use crate::{Admin, AdminError};
use bookshop_types::error_chain::chain;
use call::Call;
use http::{Method, Request};
use hyper::body::Incoming;
use serde_json::Value;
use std::pin::Pin;
use tokio::sync::watch;

mod call;
mod handlers;
mod openapi;

/// The media type of most requests and responses.
pub(crate) const JSON: &str = "application/json";

/// Builds the route table from lines of the form `METHOD "path" Access Handler(function);`.
macro_rules! routes {
    ($($method:ident $path:literal $access:ident $handler:ident($function:ident);)*) => {
        &[$(Route {
            method: stringify!($method),
            path: $path,
            access: Access::$access,
            handler: Handler::$handler(|call| Box::pin(handlers::$function(call))),
            operation: stringify!($function),
        }),*]
    };
}

/// All routes except the console's files ([`File`]) and the health checks ([`Probe`]), which are
/// public. The function's name is also the key of its description in `routes/operations.json`.
const ROUTES: &[Route] = routes! {
    GET  "/openapi.json"                            Read    Raw(openapi);
    GET  "/metrics"                                 Read    Raw(metrics);
    GET  "/v1/status"                               Read    Json(status);
    GET  "/v1/queues"                               Read    Json(queues);
    GET  "/v1/logs"                                 Read    Json(logs);
    GET  "/v1/traces"                               Read    Json(traces);
    GET  "/v1/traces/{trace}"                       Read    Json(trace);
    GET  "/v1/slow-statements"                      Read    Json(slow_statements);
    GET  "/v1/console"                              Read    Json(console_report);
    GET  "/v1/console/events"                       Read    Raw(console_events);
    POST "/v1/console/queue/redrive"                Change  Json(queue_redrive);
    POST "/v1/console/queue/discard"                Change  Json(queue_discard);
    POST "/v1/services/{service}/stop"              Change  Json(service_stop);
    POST "/v1/services/{service}/start"             Change  Json(service_start);
    POST "/v1/hosts/{host}/stop"                    Change  Json(host_stop);
    POST "/v1/hosts/{host}/start"                   Change  Json(host_start);
    POST "/v1/hosts/{host}/restart"                 Change  Json(host_restart);
    GET  "/v1/control"                              Read    Json(control);
    GET  "/v1/control/revisions/{revision}"         Read    Json(revision);
    POST "/v1/control/revisions/{revision}/restore" Change  Json(revision_restore);
    POST "/v1/control/trials/{service}/end"         Change  Json(trial_end);
    POST "/v1/control/trials/{service}/take"        Change  Json(trial_take);
    POST "/v1/control/components"                   Operate Json(component_upload);
    POST "/v1/control/components/missing"           Operate Json(components_missing);
    POST "/v1/control/fits"                         Operate Json(control_fits);
    POST "/v1/control/apply"                        Change  Json(control_apply);
    GET  "/v1/data"                                 Read    Json(data);
    GET  "/v1/groups/{group}"                       Read    Json(group);
    GET  "/v1/groups/{group}/members"               Read    Json(group_members);
    POST "/v1/groups/{group}/add"                   Change  Json(group_add);
    POST "/v1/groups/{group}/remove"                Change  Json(group_remove);
    POST "/v1/groups/{group}/transfer"              Change  Json(group_transfer);
    POST "/v1/groups/{group}/snapshot"              Change  Json(group_snapshot);
    POST "/v1/groups/{group}/backup"                Change  Json(group_backup);
    POST "/v1/groups/{group}/chunk"                 Operate Json(group_chunk);
    POST "/v1/stores/{store}/list"                  Operate Json(store_list);
    POST "/v1/stores/{store}/get"                   Operate Json(store_get);
    POST "/v1/stores/{store}/set"                   Change  Json(store_set);
    POST "/v1/stores/{store}/delete"                Change  Json(store_delete);
    POST "/v1/databases/{database}/query"           Operate Json(database_query);
    POST "/v1/databases/{database}/execute"         Change  Json(database_execute);
    POST "/v1/databases/{database}/upload"          Operate Json(database_upload);
    POST "/v1/databases/{database}/load"            Change  Json(database_load);
    GET  "/v1/chaos"                                Read    Json(chaos_faults);
    POST "/v1/chaos"                                Change  Json(chaos_inject);
    POST "/v1/chaos/heal"                           Change  Json(chaos_heal);
    POST "/v1/chaos/services/{service}/stop"        Change  Json(chaos_service_stop);
    POST "/v1/chaos/services/{service}/start"       Change  Json(chaos_service_start);
    POST "/v1/chaos/hosts/{host}/kill"              Change  Json(chaos_kill);
};

/// An entry of [`ROUTES`].
#[derive(Debug)]
pub(crate) struct Route {
    /// `GET` or `POST`.
    method: &'static str,
    /// Path pattern. At most one segment is a name in braces, which matches any segment.
    path: &'static str,
    access: Access,
    handler: Handler,
    /// The key in `operations.json`.
    operation: &'static str,
}

/// The role that a route requires, and whether its requests are logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Access {
    /// Reads cluster status. Open to read-only clients.
    Read,
    /// Makes no change, but reads service data or is one step of a change. Operators only.
    Operate,
    /// Makes a change and is logged. Operators only.
    Change,
}

#[derive(Debug, Clone, Copy)]
enum Handler {
    /// Returns JSON. Runs only if the request passes [`Call::check`].
    Json(fn(Call<'_>) -> Pending<'_, Value>),
    /// Takes no input and chooses its own media type.
    Raw(fn(Call<'_>) -> Pending<'_, Reply>),
}

type Pending<'a, T> = Pin<Box<dyn Future<Output = Result<T, AdminError>> + Send + 'a>>;

/// The body of a successful response.
pub(crate) enum Reply {
    /// A media type and a complete body.
    Text(&'static str, String),
    /// A stream of server-sent events.
    Events(Events),
}

impl Route {
    /// Returns the route that matches a request.
    ///
    /// # Errors
    /// - [`AdminError::NotFound`]: the path is unknown.
    /// - [`AdminError::Method`]: the path accepts only other methods.
    pub(crate) fn find(method: &Method, path: &str) -> Result<&'static Self, AdminError> {
        Self::of(method, path).ok_or_else(|| match Self::methods(path) {
            allowed if allowed.is_empty() => no_route(method, path),
            allowed => AdminError::Method {
                path: path.to_owned(),
                allowed,
            },
        })
    }

    /// Authorizes the client and runs the handler. An event stream ends when `stopped` is set.
    ///
    /// # Errors
    /// [`AdminError::ReadOnly`] if the client lacks the role, or else the handler's error.
    pub(crate) async fn run(
        &self,
        admin: &Admin,
        client: Principal,
        request: Request<Incoming>,
        stopped: watch::Receiver<bool>,
    ) -> Result<Reply, AdminError> {
        if client.role < self.role() {
            return Err(AdminError::ReadOnly {
                who: client.name,
                token_file: admin.door.token_file().to_owned(),
            });
        }
        let (head, body) = request.into_parts();
        let name = self.parameter(head.uri.path());
        let call = Call::new(admin, &head, name, body, stopped);
        let handler = match self.handler {
            Handler::Json(handler) => handler,
            Handler::Raw(handler) => return handler(call).await,
        };
        let line = format!("{}: {} {}", client.name, head.method, head.uri);
        if self.is_change() {
            // Log first so that a request that kills this host is also recorded.
            admin.log.info(None, &line);
        }
        let result = match call.check() {
            Ok(()) => handler(call).await,
            Err(error) => Err(error),
        };
        if head.method != Method::GET {
            admin.console.changed();
        }
        if let Err(error) = &result
            && self.is_change()
        {
            let reason = match error {
                // Read-only clients can read the log, and the message may quote a parameter.
                AdminError::Sql { code, .. } => bookshop_sql::Error::name(*code).to_owned(),
                error => chain(error),
            };
            admin.log.info(None, &format!("{line}: refused: {reason}"));
        }
        Ok(Reply::Text(JSON, result?.to_string()))
    }

    fn of(method: &Method, path: &str) -> Option<&'static Self> {
        let is_match = |route: &&Self| route.method == method.as_str() && route.matches(path);
        ROUTES.iter().find(is_match)
    }

    fn matches(&self, path: &str) -> bool {
        let mut segments = path.split('/');
        let is_prefix = self.path.split('/').all(|pattern| {
            let segment = segments.next();
            segment.is_some_and(|segment| segment == pattern || pattern.starts_with('{'))
        });
        is_prefix && segments.next().is_none()
    }

    /// Returns the segment of `path` that matches the name in braces. Empty if there is none.
    fn parameter<'a>(&self, path: &'a str) -> &'a str {
        let mut pairs = self.path.split('/').zip(path.split('/'));
        let found = pairs.find(|(pattern, _)| pattern.starts_with('{'));
        found.map_or("", |(_, segment)| segment)
    }

    /// Returns a path's allowed methods, separated by commas. Empty if the path is unknown.
    fn methods(path: &str) -> String {
        let known = [Method::GET, Method::POST];
        let known = known.iter().filter(|method| {
            let is_public = Probe::of(method, path).is_some() || File::of(method, path).is_some();
            is_public || Self::of(method, path).is_some()
        });
        known.map(Method::as_str).collect::<Vec<_>>().join(", ")
    }

    fn role(&self) -> Role {
        match self.access {
            Access::Read => Role::Read,
            Access::Operate | Access::Change => Role::Operate,
        }
    }

    fn is_change(&self) -> bool {
        self.access == Access::Change
    }
}

fn no_route(method: &Method, path: &str) -> AdminError {
    AdminError::NotFound(format!("no route for {method} {path}"))
}

#[cfg(test)]
mod tests;
