//! The handlers that [`ROUTES`](super::ROUTES) names, in the same order. Each passes the request's
//! input to the module that implements the operation.

use super::call::Call;
use super::{JSON, Reply, no_route, openapi};
use crate::console::events::Events;
use crate::groups::changes::MembershipOperation;
use crate::lifecycle::Change;
use crate::parent::HostRequest;
use crate::{
    Admin, AdminError, MessageResponse, chaos, console, control, data, databases, groups,
    lifecycle, logs, metrics, restart, rollback, slow_statements, status, stores, traces,
};
use bookshop_telemetry::exposition;
use serde_json::{Value, json};

/// Body size limit for store values and SQL. A value can be 1 MB, and JSON needs up to six characters per
/// byte.
const VALUES_BYTES_MAX: usize = 8 << 20;

type Outcome<T = Value> = Result<T, AdminError>;

pub(super) async fn openapi(_: Call<'_>) -> Outcome<Reply> {
    Ok(Reply::Text(JSON, format!("{:#}\n", openapi::document())))
}

pub(super) async fn metrics(call: Call<'_>) -> Outcome<Reply> {
    Ok(Reply::Text(
        exposition::MEDIA,
        metrics::page(call.admin).await,
    ))
}

pub(super) async fn status(call: Call<'_>) -> Outcome {
    Ok(match call.is_local {
        true => json!(status::own(call.admin)),
        false => status::cluster(call.admin).await,
    })
}

pub(super) async fn queues(call: Call<'_>) -> Outcome {
    Ok(json!(console::queue::sizes(call.admin).await))
}

pub(super) async fn logs(call: Call<'_>) -> Outcome {
    Ok(json!(logs::read(call.admin, &call.query).await?))
}

pub(super) async fn traces(call: Call<'_>) -> Outcome {
    traces::list(call.admin, &call.query, call.is_local).await
}

pub(super) async fn trace(call: Call<'_>) -> Outcome {
    match call.is_local {
        true => traces::own(call.admin, call.name, &call.query),
        false => Ok(json!(traces::call_tree(call.admin, call.name).await?)),
    }
}

pub(super) async fn slow_statements(call: Call<'_>) -> Outcome {
    let report = slow_statements::list(call.admin, call.is_local).await;
    Ok(json!(report))
}

pub(super) async fn console_report(call: Call<'_>) -> Outcome {
    match call.is_local {
        true => console::host_report::answer(call.admin, &call.query).await,
        false => Err(no_route(&call.head.method, call.head.uri.path())),
    }
}

pub(super) async fn console_events(call: Call<'_>) -> Outcome<Reply> {
    let viewer = call.admin.console.enter()?;
    Ok(Reply::Events(Events::new(viewer, call.stopped)))
}

pub(super) async fn queue_redrive(call: Call<'_>) -> Outcome {
    console::queue::decide(call.admin, "redrive", &call.body.json().await?).await
}

pub(super) async fn queue_discard(call: Call<'_>) -> Outcome {
    console::queue::decide(call.admin, "discard", &call.body.json().await?).await
}

pub(super) async fn service_stop(call: Call<'_>) -> Outcome {
    change_service(call, Change::Stop).await
}

pub(super) async fn service_start(call: Call<'_>) -> Outcome {
    change_service(call, Change::Start).await
}

async fn change_service(call: Call<'_>, change: Change) -> Outcome {
    match call.is_local {
        true => lifecycle::own(call.admin, call.name, change).await,
        false => lifecycle::everywhere(call.admin, call.name, change).await,
    }
}

pub(super) async fn host_stop(call: Call<'_>) -> Outcome {
    request_parent(call.admin, HostRequest::Stop(call.name.to_owned())).await
}

pub(super) async fn host_start(call: Call<'_>) -> Outcome {
    request_parent(call.admin, HostRequest::Start(call.name.to_owned())).await
}

async fn request_parent(admin: &Admin, request: HostRequest) -> Outcome {
    let result = admin.parent.request(request).await;
    let message = result.map_err(|error| AdminError::Refused(error.to_string()))?;
    Ok(MessageResponse::json(message))
}

pub(super) async fn host_restart(call: Call<'_>) -> Outcome {
    restart::host(call.admin, call.name).await
}

pub(super) async fn control(call: Call<'_>) -> Outcome {
    Ok(json!(control::show(call.admin).await?))
}

pub(super) async fn revision(call: Call<'_>) -> Outcome {
    Ok(json!(control::at(call.admin, call.name).await?))
}

pub(super) async fn revision_restore(call: Call<'_>) -> Outcome {
    Ok(json!(rollback::to_revision(call.admin, call.name).await?))
}

pub(super) async fn trial_end(call: Call<'_>) -> Outcome {
    Ok(json!(rollback::trial(call.admin, call.name, false).await?))
}

pub(super) async fn trial_take(call: Call<'_>) -> Outcome {
    Ok(json!(rollback::trial(call.admin, call.name, true).await?))
}

pub(super) async fn component_upload(call: Call<'_>) -> Outcome {
    Ok(json!(control::keep(call.admin, call.body.stream).await?))
}

pub(super) async fn components_missing(call: Call<'_>) -> Outcome {
    let wanted: control::MissingComponentsRequest = call.body.json().await?;
    Ok(json!(control::missing(call.admin, wanted.digests).await?))
}

pub(super) async fn control_fits(call: Call<'_>) -> Outcome {
    let candidate = call.body.json().await?;
    Ok(json!(control::fits(call.admin, candidate).await?))
}

pub(super) async fn control_apply(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    Ok(json!(control::apply(call.admin, &request).await?))
}

pub(super) async fn data(call: Call<'_>) -> Outcome {
    Ok(json!(data::show(call.admin).await))
}

pub(super) async fn group(call: Call<'_>) -> Outcome {
    Ok(json!(groups::members(call.admin, call.name).await?))
}

pub(super) async fn group_members(call: Call<'_>) -> Outcome {
    groups::members_own(call.admin, call.name).await
}

pub(super) async fn group_add(call: Call<'_>) -> Outcome {
    change_members(call, MembershipOperation::Add).await
}

pub(super) async fn group_remove(call: Call<'_>) -> Outcome {
    change_members(call, MembershipOperation::Remove).await
}

async fn change_members(call: Call<'_>, operation: MembershipOperation) -> Outcome {
    let target = call.body.json().await?;
    match call.is_local {
        true => groups::changes::here(call.admin, call.name, operation, target).await,
        false => groups::changes::anywhere(call.admin, call.name, operation, target).await,
    }
}

pub(super) async fn group_transfer(call: Call<'_>) -> Outcome {
    let transfer = call.body.json().await?;
    match call.is_local {
        true => groups::transfer_own(call.admin, call.name, transfer).await,
        false => groups::transfer(call.admin, call.name, transfer).await,
    }
}

pub(super) async fn group_snapshot(call: Call<'_>) -> Outcome {
    Ok(match call.is_local {
        true => json!(groups::snapshots::here(call.admin, call.name).await?),
        false => json!(groups::snapshots::everywhere(call.admin, call.name).await?),
    })
}

pub(super) async fn group_backup(call: Call<'_>) -> Outcome {
    match call.is_local {
        true => groups::snapshots::keep_here(call.admin, call.name).await,
        false => groups::snapshots::keep(call.admin, call.name).await,
    }
}

pub(super) async fn group_chunk(call: Call<'_>) -> Outcome {
    groups::snapshots::chunk(call.admin, call.name, call.body.json().await?).await
}

pub(super) async fn store_list(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    Ok(json!(stores::list(call.admin, call.name, request).await?))
}

pub(super) async fn store_get(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    Ok(json!(stores::get(call.admin, call.name, request).await?))
}

pub(super) async fn store_set(call: Call<'_>) -> Outcome {
    let request = call.body.json_within(VALUES_BYTES_MAX).await?;
    Ok(json!(stores::set(call.admin, call.name, request).await?))
}

pub(super) async fn store_delete(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    Ok(json!(stores::delete(call.admin, call.name, request).await?))
}

pub(super) async fn database_query(call: Call<'_>) -> Outcome {
    let request = call.body.json_within(VALUES_BYTES_MAX).await?;
    let response = databases::query(call.admin, call.name, request).await?;
    Ok(json!(response))
}

pub(super) async fn database_execute(call: Call<'_>) -> Outcome {
    let request = call.body.json_within(VALUES_BYTES_MAX).await?;
    let response = databases::execute(call.admin, call.name, request).await?;
    Ok(json!(response))
}

pub(super) async fn database_upload(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    let response = databases::upload(call.admin, call.name, request).await?;
    Ok(json!(response))
}

pub(super) async fn database_load(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    let response = databases::load(call.admin, call.name, request).await?;
    Ok(json!(response))
}

pub(super) async fn chaos_faults(call: Call<'_>) -> Outcome {
    Ok(match call.is_local {
        true => json!(chaos::faults(call.admin)?),
        false => json!(chaos::fan_out::faults(call.admin).await?),
    })
}

pub(super) async fn chaos_inject(call: Call<'_>) -> Outcome {
    let injection = call.body.json().await?;
    match call.is_local {
        true => Ok(json!(chaos::inject(call.admin, &injection)?)),
        false => chaos::fan_out::inject(call.admin, &injection).await,
    }
}

pub(super) async fn chaos_heal(call: Call<'_>) -> Outcome {
    let request = call.body.json().await?;
    match call.is_local {
        true => Ok(json!(chaos::heal(call.admin, &request)?)),
        false => chaos::fan_out::heal(call.admin, &request).await,
    }
}

pub(super) async fn chaos_service_stop(call: Call<'_>) -> Outcome {
    let host = call.body.json().await?;
    chaos::fan_out::service(call.admin, call.name, Change::Stop, &host).await
}

pub(super) async fn chaos_service_start(call: Call<'_>) -> Outcome {
    let host = call.body.json().await?;
    chaos::fan_out::service(call.admin, call.name, Change::Start, &host).await
}

pub(super) async fn chaos_kill(call: Call<'_>) -> Outcome {
    chaos::kill::host(call.admin, call.name).await
}
