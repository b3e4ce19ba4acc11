//! Parses JSON directly into the target types without building a tree, and reports the location of
//! type errors.
//!
//! Messages name types and locations but never values, because requests contain card data.

mod token;

use crate::refusal::Refusal;

/// Maximum nesting depth. Parsing is recursive, and the component's stack is small.
const DEPTH_MAX: usize = 32;

/// Maximum number of elements in a retained array. Without a limit, a comma and a quote in the
/// input would each allocate a value in memory.
const ELEMENTS_MAX: usize = 1000;

/// Parses an entire body with `read`.
///
/// # Errors
/// [`Refusal::InvalidRequest`]: the body is not JSON, a value has the wrong type, nesting exceeds
/// 32 levels, or an array that `read` retains has more than 1,000 elements. The message includes
/// the location.
pub fn read<'a, T>(
    body: &'a [u8],
    read: impl FnOnce(&mut Reader<'a>) -> Result<T, Problem>,
) -> Result<T, Refusal> {
    let text = str::from_utf8(body)
        .map_err(|_| Refusal::InvalidRequest("the body is not UTF-8".into()))?;
    // Some editors and tools emit a byte order mark, which parsers may ignore (RFC 8259, section
    // 8.1).
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut reader = Reader {
        text,
        at: 0,
        depth: 0,
    };
    let result = read(&mut reader).and_then(|value| {
        reader.end()?;
        Ok(value)
    });
    result.map_err(|problem| Refusal::InvalidRequest(problem.explain(text)))
}

/// A parse error. Its path is built as the error propagates, so valid bodies pay nothing for it.
#[derive(Debug)]
pub struct Problem {
    what: What,
    /// The JSON path segments, innermost first.
    way: Vec<String>,
}

#[derive(Debug)]
enum What {
    /// A syntax error at this byte offset.
    Syntax(usize),
    /// A value that is not acceptable at this position.
    Wrong(String),
}

impl Problem {
    /// Creates an error for the value just read. `reason` follows the path in the message.
    pub fn wrong(reason: impl Into<String>) -> Self {
        Self {
            what: What::Wrong(reason.into()),
            way: Vec::new(),
        }
    }

    fn within(mut self, step: impl FnOnce() -> String) -> Self {
        self.way.push(step());
        self
    }

    fn explain(self, text: &str) -> String {
        match self.what {
            What::Wrong(reason) => {
                let way: String = self.way.into_iter().rev().collect();
                format!("${way} {reason}")
            }
            What::Syntax(at) if at >= text.len() => {
                "the body is not JSON: unexpected end of input".into()
            }
            What::Syntax(at) => {
                // `at` is always on a character boundary, because the reader stops before any
                // unrecognized byte.
                let before = &text[..at];
                let line = before.matches('\n').count() + 1;
                let column = before.len() - before.rfind('\n').map_or(0, |end| end + 1) + 1;
                format!("the body is not JSON at line {line}, column {column}")
            }
        }
    }
}

/// A cursor in a body, positioned before a value that must be read or skipped.
pub struct Reader<'a> {
    text: &'a str,
    at: usize,
    depth: usize,
}

impl<'a> Reader<'a> {
    /// Reads an object. `member` receives each member's name and must read or skip its value. For
    /// duplicate names, the last one wins.
    pub fn object(
        &mut self,
        mut member: impl FnMut(&mut Self, &str) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        self.expect(b'{', "an object")?;
        self.enter()?;
        if !self.is_next(b'}') {
            loop {
                self.space();
                let name = self.quoted()?;
                self.punctuation(b':')?;
                member(self, &name).map_err(|problem| problem.within(|| format!(".{name}")))?;
                if self.is_next(b'}') {
                    break;
                }
                self.punctuation(b',')?;
            }
        }
        self.depth -= 1;
        Ok(())
    }

    /// Reads an array, each element with `element`.
    pub fn array<T>(
        &mut self,
        mut element: impl FnMut(&mut Self) -> Result<T, Problem>,
    ) -> Result<Vec<T>, Problem> {
        let mut elements = Vec::new();
        self.each(|reader, index| {
            if index >= ELEMENTS_MAX {
                return Err(Problem::wrong(format!(
                    "exceeds the limit of {ELEMENTS_MAX} elements per array"
                )));
            }
            elements.push(element(reader)?);
            Ok(())
        })?;
        Ok(elements)
    }

    fn each(
        &mut self,
        mut element: impl FnMut(&mut Self, usize) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        self.expect(b'[', "an array")?;
        self.enter()?;
        if !self.is_next(b']') {
            for index in 0.. {
                element(self, index).map_err(|problem| problem.within(|| format!("[{index}]")))?;
                if self.is_next(b']') {
                    break;
                }
                self.punctuation(b',')?;
            }
        }
        self.depth -= 1;
        Ok(())
    }

    /// Reads a value that may be `null`.
    pub fn optional<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, Problem>,
    ) -> Result<Option<T>, Problem> {
        self.space();
        if self.peek() == Some(b'n') {
            self.word("null")?;
            Ok(None)
        } else {
            read(self).map(Some)
        }
    }

    /// Reads a string.
    pub fn text(&mut self) -> Result<String, Problem> {
        self.space();
        match self.peek() {
            Some(b'"') => Ok(self.quoted()?.into_owned()),
            _ => Err(self.wrong_type("a string")),
        }
    }

    /// Reads a boolean.
    pub fn boolean(&mut self) -> Result<bool, Problem> {
        self.space();
        match self.peek() {
            Some(b't') => self.word("true").map(|()| true),
            Some(b'f') => self.word("false").map(|()| false),
            _ => Err(self.wrong_type("true or false")),
        }
    }

    /// Reads an integer of at most 32 bits in any notation: `1.0` and `1e0` are both 1.
    pub fn integer(&mut self) -> Result<i32, Problem> {
        const EXPECTED: &str = "an integer of at most 32 bits";
        self.space();
        match self.peek() {
            Some(b'-' | b'0'..=b'9') => {}
            _ => return Err(self.wrong_type(EXPECTED)),
        }
        let digits = self.number()?;
        digits
            .parse()
            .ok()
            .or_else(|| token::whole(digits))
            .ok_or_else(|| Problem::wrong(format!("must be {EXPECTED}, but is another number")))
    }

    /// Skips a value of any type.
    pub fn skip(&mut self) -> Result<(), Problem> {
        self.space();
        match self.peek() {
            Some(b'{') => self.object(|reader, _| reader.skip()),
            Some(b'[') => self.each(|reader, _| reader.skip()),
            Some(b'"') => self.quoted().map(drop),
            Some(b'-' | b'0'..=b'9') => self.number().map(drop),
            Some(b't') => self.word("true"),
            Some(b'f') => self.word("false"),
            Some(b'n') => self.word("null"),
            _ => Err(self.syntax()),
        }
    }

    /// Returns the error for a next value that is not of the `expected` type.
    fn wrong_type(&self, expected: &str) -> Problem {
        let actual = match self.peek() {
            Some(b'n') => "null",
            Some(b't' | b'f') => "a boolean",
            Some(b'-' | b'0'..=b'9') => "a number",
            Some(b'"') => "a string",
            Some(b'[') => "an array",
            Some(b'{') => "an object",
            _ => return self.syntax(),
        };
        Problem::wrong(format!("must be {expected}, but is {actual}"))
    }

    fn syntax(&self) -> Problem {
        Problem {
            what: What::Syntax(self.at),
            way: Vec::new(),
        }
    }

    fn enter(&mut self) -> Result<(), Problem> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(Problem::wrong(format!(
                "is nested deeper than {DEPTH_MAX} levels"
            )));
        }
        Ok(())
    }

    fn expect(&mut self, first: u8, expected: &str) -> Result<(), Problem> {
        self.space();
        if self.peek() != Some(first) {
            return Err(self.wrong_type(expected));
        }
        self.at += 1;
        Ok(())
    }

    fn end(&mut self) -> Result<(), Problem> {
        self.space();
        if self.at < self.text.len() {
            return Err(self.syntax());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
