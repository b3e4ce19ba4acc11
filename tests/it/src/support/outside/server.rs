//! A scripted HTTP/1.1 server on loopback. It stands in for registries, proxies and collectors.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// A request that the server received.
#[derive(Debug, Clone)]
pub struct Asked {
    /// Index of the connection, starting at 0.
    pub connection: usize,
    pub method: String,
    pub path: String,
    headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Asked {
    /// Returns a header's value, or an empty string if the request lacks it.
    pub fn header(&self, name: &str) -> &str {
        let mut headers = self.headers.iter();
        let found = headers.find(|(key, _)| key.eq_ignore_ascii_case(name));
        found.map_or("", |(_, value)| value)
    }
}

/// A status, header lines that end in CRLF, and a body. Status [`HANG_UP`] and [`ENDLESS`] are
/// special.
pub type Answer = (u16, String, Vec<u8>);
/// Closes the connection without a response.
pub const HANG_UP: u16 = 0;
/// Sends status 200 and a body that never ends.
pub const ENDLESS: u16 = 1;

/// Returns a response with only a status.
pub fn status(status: u16) -> Answer {
    (status, String::new(), Vec::new())
}

/// The scripted server. It stops with its test's runtime.
pub struct Server {
    pub address: SocketAddr,
    asked: Arc<Mutex<Vec<Asked>>>,
}

impl Server {
    pub async fn start(answer: impl Fn(&Asked) -> Answer + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("failed to listen");
        let address = listener.local_addr().expect("socket should be bound");
        let asked = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&asked);
        let answer = Arc::new(move |asked: &Asked| {
            record.lock().expect("lock poisoned").push(asked.clone());
            answer(asked)
        });
        tokio::spawn(async move {
            let mut connection = 0;
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, connection, Arc::clone(&answer)));
                connection += 1;
            }
        });
        Self { address, asked }
    }

    /// Returns all requests so far.
    pub fn asked(&self) -> Vec<Asked> {
        self.asked.lock().expect("lock poisoned").clone()
    }
}

async fn serve(
    stream: TcpStream,
    connection: usize,
    answer: Arc<impl Fn(&Asked) -> Answer>,
) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut stream = BufReader::new(stream);
    loop {
        let asked = read(&mut stream, connection).await?;
        let (status, headers, body) = answer(&asked);
        if status == HANG_UP {
            return None;
        }
        if status == ENDLESS {
            stream.write_all(b"HTTP/1.1 200 x\r\n\r\n").await.ok()?;
            let spaces = vec![b' '; 1 << 20];
            loop {
                stream.write_all(&spaces).await.ok()?;
            }
        }
        let length = body.len();
        let head = format!("HTTP/1.1 {status} x\r\ncontent-length: {length}\r\n{headers}\r\n");
        stream.write_all(head.as_bytes()).await.ok()?;
        if asked.method != "HEAD" {
            stream.write_all(&body).await.ok()?;
        }
    }
}

async fn read(stream: &mut BufReader<TcpStream>, connection: usize) -> Option<Asked> {
    let mut lines = Vec::new();
    loop {
        let mut line = String::new();
        let read = stream.read_line(&mut line).await;
        read.ok().filter(|read| *read > 0)?;
        match line.trim_end() {
            "" => break,
            line => lines.push(line.to_owned()),
        }
    }
    let headers = lines.iter().filter_map(|line| line.split_once(": "));
    let mut words = lines.first()?.split(' ').map(str::to_owned);
    let mut asked = Asked {
        connection,
        method: words.next()?,
        path: words.next()?,
        headers: headers.map(|(key, it)| (key.into(), it.into())).collect(),
        body: Vec::new(),
    };
    asked.body = vec![0; asked.header("content-length").parse().unwrap_or(0)];
    stream.read_exact(&mut asked.body).await.ok()?;
    Some(asked)
}
