//! Sends text to a TCP server and prints the response: `socket_client.wasm [ADDRESS [TEXT]]`.
//!
//! An ordinary program that uses only the standard library. Run it with `bookshop-host exec`, as
//! shown in docs/courses.md.

use std::env;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};

/// The echo server of config/sockets.toml.
const ADDRESS: &str = "127.0.0.1:12344";
/// The default text.
const TEXT: &str = "Hello Distributed World";

fn main() -> io::Result<()> {
    let mut arguments = env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| ADDRESS.to_owned());
    let text = arguments.next().unwrap_or_else(|| TEXT.to_owned());
    #[allow(
        clippy::disallowed_methods,
        reason = "a guest program has no other way to connect, and can only reach granted addresses"
    )]
    let mut connection = TcpStream::connect(address)?;
    connection.write_all(text.as_bytes())?;
    // Signal end of input, so that a server waiting for a newline or EOF does not block.
    connection.shutdown(Shutdown::Write)?;
    let mut answer = Vec::new();
    connection.read_to_end(&mut answer)?;
    println!("{}", String::from_utf8_lossy(&answer).trim_end());
    Ok(())
}
