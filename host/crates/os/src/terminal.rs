//! Full-screen terminal output with raw key input. The terminal is restored on drop.

use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use std::fs::OpenOptions;
use std::io::{self, Write};
use tokio::net::unix::pipe::Receiver;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The controlling terminal, regardless of where stdin points.
const TERMINAL: &str = "/dev/tty";
/// Switches to the alternate screen, which preserves earlier output, and hides the cursor.
const ENTER: &[u8] = b"\x1b[?1049h\x1b[?25l";
const LEAVE: &[u8] = b"\x1b[?25h\x1b[?1049l";
/// Maximum input per read, for fast typing or a paste. The rest is left for the next read.
const KEYS_BYTES_MAX: usize = 64;

/// The terminal in raw mode, showing the alternate screen.
pub struct Screen {
    /// Read like a pipe, including EOF when the terminal is closed.
    terminal: Receiver,
    before: Termios,
    resized: Signal,
}

/// A terminal input event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The user pressed these keys.
    Keys(Vec<Key>),
    /// The terminal was resized.
    Resized,
    /// The terminal was closed.
    Closed,
}

/// A key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Key {
    /// A letter, digit or symbol.
    Letter(char),
    /// Up arrow or scroll wheel.
    Up,
    /// Down arrow or scroll wheel.
    Down,
    /// Ctrl-C, which raises no signal in raw mode.
    Interrupt,
    /// The Escape key, outside an escape sequence.
    Escape,
}

impl Screen {
    /// Enters raw mode and the alternate screen.
    ///
    /// # Errors
    /// The process has no controlling terminal.
    pub fn open() -> io::Result<Self> {
        let terminal = OpenOptions::new().read(true).open(TERMINAL)?;
        rustix::io::ioctl_fionbio(&terminal, true)?;
        let before = tcgetattr(&terminal)?;
        let screen = Self {
            terminal: Receiver::from_file_unchecked(terminal)?,
            before,
            resized: signal(SignalKind::window_change())?,
        };
        let mut raw = screen.before.clone();
        raw.make_raw();
        tcsetattr(&screen.terminal, OptionalActions::Now, &raw)?;
        write(ENTER)?;
        Ok(screen)
    }

    /// Returns the size as columns and rows.
    #[must_use]
    pub fn size(&self) -> (usize, usize) {
        match tcgetwinsize(&self.terminal) {
            Ok(size) if size.ws_col > 0 && size.ws_row > 0 => {
                (size.ws_col.into(), size.ws_row.into())
            }
            // Fall back to the traditional size if the terminal reports none.
            _ => (80, 24),
        }
    }

    /// Draws `lines`, which must fit the screen.
    ///
    /// # Errors
    /// The terminal is gone.
    pub fn draw(&self, lines: &[String]) -> io::Result<()> {
        // Overwrite each line, then clear below. Clearing the screen first would flicker.
        let mut text = String::from("\x1b[H");
        text.push_str(&lines.join("\x1b[K\r\n"));
        text.push_str("\x1b[K\x1b[J");
        write(text.as_bytes())
    }

    /// Waits for the next input event.
    ///
    /// # Errors
    /// The terminal is gone.
    pub async fn next(&mut self) -> io::Result<Event> {
        loop {
            tokio::select! {
                _ = self.resized.recv() => return Ok(Event::Resized),
                ready = self.terminal.readable() => ready?,
            }
            let mut bytes = [0; KEYS_BYTES_MAX];
            match self.terminal.try_read(&mut bytes) {
                Ok(0) => return Ok(Event::Closed),
                Ok(count) => return Ok(Event::Keys(keys(&bytes[..count]))),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        // A closed terminal does not need restoring.
        let _ = write(LEAVE);
        let _ = tcsetattr(&self.terminal, OptionalActions::Now, &self.before);
    }
}

fn write(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(bytes)?;
    stdout.flush()
}

fn keys(bytes: &[u8]) -> Vec<Key> {
    let mut keys = Vec::new();
    let mut rest = bytes;
    while let Some((first, more)) = rest.split_first() {
        rest = more;
        let key = match first {
            3 => Key::Interrupt,
            0x1b => match more {
                [b'[' | b'O', letter, after @ ..] => {
                    rest = after;
                    match letter {
                        b'A' => Key::Up,
                        b'B' => Key::Down,
                        // Skip any other escape sequence, including its final byte.
                        _ => {
                            let end = after
                                .iter()
                                .position(|it| !it.is_ascii_digit() && *it != b';');
                            let is_ended = letter.is_ascii_alphabetic();
                            rest = if is_ended {
                                after
                            } else {
                                &after[end.map_or(after.len(), |end| end + 1)..]
                            };
                            continue;
                        }
                    }
                }
                _ => Key::Escape,
            },
            byte if byte.is_ascii_graphic() => Key::Letter(char::from(*byte)),
            _ => continue,
        };
        keys.push(key);
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_told_apart_from_their_sequences() {
        let check = |bytes: &[u8], expected: &[Key]| assert_eq!(keys(bytes), expected);
        check(b"qR", &[Key::Letter('q'), Key::Letter('R')]);
        check(b"\x1b[A\x1b[Bx", &[Key::Up, Key::Down, Key::Letter('x')]);
        check(b"\x1bOA\x03", &[Key::Up, Key::Interrupt]);
        check(b"\x1b", &[Key::Escape]);
        // Delete, F5, Ctrl-Right, End, and non-ASCII letters.
        check(b"\x1b[3~\x1b[15~\x1b[1;5C\x1b[Fq", &[Key::Letter('q')]);
        check("ü\r\t".as_bytes(), &[]);
    }
}
