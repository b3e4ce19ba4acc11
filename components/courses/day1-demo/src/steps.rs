//! Runs the demo one call at a time, for callers that cannot await: the simulator's clients.
//!
//! The calls are those of `bookshop:day1/nodes`, with arguments and results in the host's JSON
//! encoding.

use crate::network::{Node, Outside, Refusal};
use crate::play::play;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

/// The driver's next action.
#[derive(Debug, Clone, PartialEq)]
pub enum Step {
    /// Call this function with these arguments and pass back the result.
    Call(&'static str, Value),
    /// Wait this many milliseconds and pass back null.
    Wait(u32),
    /// The demo has finished with this result.
    Done(Result<String, Refusal>),
}

/// A demo in progress.
pub struct Steps {
    play: Pin<Box<dyn Future<Output = Result<String, Refusal>>>>,
    exchange: Rc<Exchange>,
}

/// The demo's pending request and its result.
#[derive(Default)]
struct Exchange {
    asked: RefCell<Option<Step>>,
    answer: RefCell<Option<Value>>,
}

impl Steps {
    /// Starts a demo with `count` nodes.
    pub fn new(count: u32, seed: u64) -> Self {
        let exchange = Rc::new(Exchange::default());
        let play = Box::pin(play(Rc::clone(&exchange), count, seed));
        Self { play, exchange }
    }

    /// Returns the next step. `returned` is the result of the previous step, if any. Must not be
    /// called again after [`Step::Done`].
    pub fn next(&mut self, returned: Option<Value>) -> Step {
        self.exchange.answer.replace(returned);
        let mut context = Context::from_waker(Waker::noop());
        match self.play.as_mut().poll(&mut context) {
            Poll::Ready(told) => Step::Done(told),
            Poll::Pending => {
                let asked = self.exchange.asked.take();
                asked.expect("the demo only waits for results, and has received the previous one")
            }
        }
    }
}

impl Exchange {
    async fn ask(&self, step: Step) -> Value {
        self.asked.replace(Some(step));
        poll_fn(|_| self.answer.take().map_or(Poll::Pending, Poll::Ready)).await
    }

    async fn call(&self, function: &'static str, arguments: Value) -> Value {
        self.ask(Step::Call(function, arguments)).await
    }

    /// Like `call`, for a function that can return an error.
    async fn attempt(&self, function: &'static str, arguments: Value) -> Result<Value, Refusal> {
        let mut returned = self.call(function, arguments).await;
        let refusal = &returned["err"];
        if refusal.is_null() {
            return Ok(returned["ok"].take());
        }
        Err(match refusal["unknown-node"].as_str() {
            Some(name) => Refusal::Unknown(name.to_owned()),
            None => Refusal::Invalid(refusal["invalid"].as_str().unwrap_or_default().to_owned()),
        })
    }
}

impl Outside for Rc<Exchange> {
    async fn start(&mut self, count: u32) -> Result<(), Refusal> {
        self.attempt("start", json!([count])).await.map(drop)
    }

    async fn status(&mut self) -> Vec<Node> {
        let returned = self.call("status", json!([])).await;
        let nodes = returned.as_array().into_iter().flatten();
        let nodes = nodes.map(|node| Node {
            name: node["name"].as_str().unwrap_or_default().to_owned(),
            is_alive: node["is-alive"] == true,
            messages: node["messages"].as_u64().unwrap_or_default(),
            keys: node["data"].as_array().map_or(0, Vec::len),
        });
        nodes.collect()
    }

    async fn deliver(&mut self, sender: &str, receiver: &str) -> Result<bool, Refusal> {
        let returned = self.attempt("deliver", json!([sender, receiver])).await?;
        Ok(returned == true)
    }

    async fn replicate(&mut self, key: &str, value: &str) -> Result<u32, Refusal> {
        let returned = self.attempt("replicate", json!([key, value])).await?;
        Ok(returned.as_u64().unwrap_or_default() as u32)
    }

    async fn is_consistent(&mut self, key: &str) -> bool {
        self.call("is-consistent", json!([key])).await == true
    }

    async fn fail(&mut self, node: &str) -> Result<(), Refusal> {
        self.attempt("fail", json!([node])).await.map(drop)
    }

    async fn recover(&mut self, node: &str) -> Result<(), Refusal> {
        let arguments = json!([node, "unchanged"]);
        self.attempt("recover", arguments).await.map(drop)
    }

    async fn wait(&mut self, time_ms: u32) {
        self.ask(Step::Wait(time_ms)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::play::SEED_7;
    use day1_node::nodes::{Nodes, name};

    /// Returns the service's result as JSON.
    fn call(nodes: &mut Nodes, function: &str, arguments: &Value) -> Value {
        let text = |index: usize| arguments[index].as_str().unwrap();
        match function {
            "start" => {
                *nodes = Nodes::new(arguments[0].as_u64().unwrap() as u32).unwrap();
                json!({ "ok": null })
            }
            "status" => {
                let nodes = nodes.all().iter().enumerate();
                let nodes = nodes.map(|(number, node)| {
                    let entry = |(key, value)| json!({ "key": key, "value": value });
                    let data: Vec<Value> = node.data.iter().map(entry).collect();
                    json!({
                        "name": name(number),
                        "is-alive": node.is_alive,
                        "messages": node.messages,
                        "data": data,
                    })
                });
                nodes.collect()
            }
            "deliver" => json!({ "ok": nodes.deliver(text(0), text(1)).unwrap() }),
            "replicate" => json!({ "ok": nodes.replicate(text(0), text(1)).unwrap() }),
            "is-consistent" => json!(nodes.is_consistent(text(0))),
            "fail" => json!({ "ok": nodes.fail(text(0)).unwrap() }),
            "recover" => json!({ "ok": nodes.recover(text(0), false).unwrap() }),
            other => panic!("unknown function {other}"),
        }
    }

    #[test]
    fn played_step_by_step_it_is_the_same() {
        let (mut nodes, mut steps) = (Nodes::default(), Steps::new(3, 7));
        let mut returned = None;
        let told = loop {
            returned = Some(match steps.next(returned) {
                Step::Call(function, arguments) => call(&mut nodes, function, &arguments),
                Step::Wait(_) => Value::Null,
                Step::Done(told) => break told,
            });
        };
        assert_eq!(told.unwrap(), SEED_7.trim_end());
    }

    #[test]
    fn a_refusal_ends_it() {
        let mut steps = Steps::new(1, 7);
        assert_eq!(steps.next(None), Step::Call("start", json!([1])));
        let refused = json!({ "err": { "invalid": "too few" } });
        let refusal = Refusal::Invalid("too few".to_owned());
        assert_eq!(steps.next(Some(refused)), Step::Done(Err(refusal)));
    }
}
