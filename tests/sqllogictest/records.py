"""Parses the sqllogictest format into the records that apply to SQLite."""

import re
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass

# The name that `skipif` and `onlyif` refer to.
ENGINE = "sqlite"
SORT_MODES = ("nosort", "rowsort", "valuesort")


class FormatError(Exception):
    """A file is not in the sqllogictest format."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(f"line {line}: {message}")
        self.line = line


@dataclass(frozen=True)
class Statement:
    """SQL that must succeed, or must fail."""

    line: int
    sql: str
    succeeds: bool


@dataclass(frozen=True)
class Query:
    """SQL that must return `expected`: one value per item, or a single `N values hashing to MD5`."""

    line: int
    sql: str
    types: str
    sort_mode: str
    label: str | None
    expected: tuple[str, ...]


Record = Statement | Query
Lines = list[tuple[int, str]]


def parse(text: str) -> list[Record]:
    """Returns the records up to the first `halt`, without those for other engines."""
    records: list[Record] = []
    for block in _blocks(text):
        applies = True
        while (words := _words(block))[0] in ("skipif", "onlyif"):
            if len(words) != 2 or len(block) == 1:
                raise FormatError(block[0][0], f"expected `{words[0]} ENGINE`, followed by a record")
            applies &= (words[1] == ENGINE) == (words[0] == "onlyif")
            block = block[1:]
        if not applies or words[0] == "hash-threshold":
            # The threshold only matters to a tool that writes files: a result shows whether it is hashed.
            continue
        if words[0] == "halt":
            break
        records.append(_record(block[0][0], words, [content for _, content in block[1:]]))
    return records


def split(sql: str) -> list[str]:
    """Splits SQL into statements. A semicolon in a string, a comment or a trigger does not end one."""
    statements: list[str] = []
    start = 0
    for semicolon in re.finditer(";", sql):
        if sqlite3.complete_statement(sql[start : semicolon.end()]):
            statements.append(sql[start : semicolon.end()])
            start = semicolon.end()
    return [statement.strip() for statement in [*statements, sql[start:]] if statement.strip()]


def _blocks(text: str) -> Iterator[Lines]:
    """Yields the runs of numbered lines between blank lines, without comments."""
    block: Lines = []
    for number, content in enumerate([*re.split(r"\r?\n", text.removeprefix("\ufeff")), ""], start=1):
        if content.startswith("#"):
            continue
        if content.strip():
            block.append((number, content))
        elif block:
            yield block
            block = []


def _words(block: Lines) -> list[str]:
    return block[0][1].partition("#")[0].split() or [""]


def _record(line: int, words: list[str], body: list[str]) -> Record:
    divider = body.index("----") if words[0] == "query" and "----" in body else len(body)
    sql = "\n".join(body[:divider])
    record: Record
    match words:
        case ["statement", "ok" | "error" as result]:
            record = Statement(line, sql, result == "ok")
        case ["statement", *_]:
            raise FormatError(line, "expected `statement ok` or `statement error`")
        case ["query", types, *rest] if re.fullmatch("[ITR]+", types) and len(rest) <= 2 and (not rest or rest[0] in SORT_MODES):
            label = rest[1] if len(rest) == 2 else None
            record = Query(line, sql, types, rest[0] if rest else "nosort", label, tuple(body[divider + 1 :]))
        case ["query", *_]:
            raise FormatError(line, f"expected `query TYPES [{'|'.join(SORT_MODES)}] [LABEL]`, with I, T or R for each column")
        case _:
            raise FormatError(line, f"unknown record {words[0]!r}; expected statement, query, skipif, onlyif, hash-threshold or halt")
    if not sql or "\0" in sql:
        raise FormatError(line, "expected SQL, without NUL characters, on the next lines")
    return record
