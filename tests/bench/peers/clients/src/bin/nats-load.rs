//! A load generator for NATS JetStream: `nats-load cycle URL,URL,URL CLIENTS SECONDS` prints one
//! line of JSON.
//!
//! A cycle publishes to a work queue, pulls one message, and waits for its acknowledgement to be
//! confirmed. The stream and the consumer have three file-backed replicas. The servers must be
//! named n0, n1 and n2, in URL order.

use anyhow::{Context as _, Result, anyhow, ensure};
use async_nats::jetstream::consumer::{AckPolicy, PullConsumer, pull};
use async_nats::jetstream::stream::{Config, RetentionPolicy, StorageType};
use async_nats::jetstream::{self, Context};
use futures_util::StreamExt;
use peer_clients::{Arguments, VALUE, closed_loop};
use std::time::Duration;

const QUEUE: &str = "queue";
const CONSUMER: &str = "worker";
const REPLICAS: usize = 3;
/// A pull that returns nothing within this time is an error.
const PULL_EXPIRES: Duration = Duration::from_secs(3);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Arguments::parse()?;
    ensure!(arguments.what == "cycle", "expected cycle, found {}", arguments.what);
    let context = at_leader(&arguments.urls).await?;
    let consumer = consumer(&context).await?;
    let operation = move |_, _| cycle(context.clone(), consumer.clone());
    let report = closed_loop(arguments.clients, arguments.time, operation).await?;
    println!("{report}");
    Ok(())
}

async fn cycle(context: Context, consumer: PullConsumer) -> Result<()> {
    let published = context.publish(QUEUE, VALUE.as_slice().into()).await?;
    published.await?;
    let pull = consumer.batch().max_messages(1).expires(PULL_EXPIRES);
    let message = pull.messages().await?.next().await;
    let message = message.context("the pull expired")?;
    let message = message.map_err(|error| anyhow!(error))?;
    message.double_ack().await.map_err(|error| anyhow!(error))
}

/// Connects to the stream's leader, creating the stream if needed.
async fn at_leader(urls: &[String]) -> Result<Context> {
    let config = Config {
        name: QUEUE.into(),
        subjects: vec![QUEUE.into()],
        storage: StorageType::File,
        num_replicas: REPLICAS,
        retention: RetentionPolicy::WorkQueue,
        ..Config::default()
    };
    let first = jetstream::new(async_nats::connect(&urls[0]).await?);
    let stream = first.get_or_create_stream(config).await?;
    let cluster = stream.cached_info().cluster.clone();
    let leader = cluster.and_then(|cluster| cluster.leader);
    let leader = leader.context("the stream has no leader")?;
    let place = leader.strip_prefix('n').and_then(|it| it.parse().ok());
    let url = place.and_then(|place: usize| urls.get(place));
    let url = url.with_context(|| format!("the leader {leader} is not n0, n1 or n2"))?;
    Ok(jetstream::new(async_nats::connect(url).await?))
}

async fn consumer(context: &Context) -> Result<PullConsumer> {
    let config = pull::Config {
        durable_name: Some(CONSUMER.into()),
        ack_policy: AckPolicy::Explicit,
        ack_wait: Duration::from_secs(60),
        max_ack_pending: 20_000,
        num_replicas: REPLICAS,
        ..pull::Config::default()
    };
    let stream = context.get_stream(QUEUE).await?;
    Ok(stream.get_or_create_consumer(CONSUMER, config).await?)
}
