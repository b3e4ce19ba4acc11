"""Tests of the parser, with examples and with seeded random files."""

import random
import unittest

from records import SORT_MODES, FormatError, Query, Record, Statement, parse, split

SEEDS = range(300)
SQL = ["SELECT 1", "  FROM t -- note", "statement ok", "halt", "SELECT '#', 'é\u2028;'", "-----"]
VALUES = ["1", "NULL", "(empty)", " padded ", "----", "query I"]
CONDITIONS = {"skipif sqlite": False, "skipif mysql # reason": True, "onlyif sqlite": True, "onlyif oracle": False}


def generate(source: random.Random) -> tuple[str, list[Record]]:
    """Returns a valid file and its records."""
    lines: list[str] = []
    expected: list[Record] = []
    is_halted = False
    for _ in range(source.randrange(12)):
        lines += source.choices(["", " \t", "# comment"], k=source.randrange(3))
        conditions = source.choices(list(CONDITIONS), k=source.randrange(3))
        lines += conditions
        applies = all(CONDITIONS[condition] for condition in conditions)
        line, sql = len(lines) + 1, source.choices(SQL, k=source.randint(1, 3))
        record: Record | None = None
        if (kind := source.randrange(10)) == 0:
            lines.append("halt")
            is_halted |= applies
        elif kind == 1:
            lines.append("hash-threshold 8")
        elif kind < 5:
            record = Statement(line, "\n".join(sql), source.random() < 0.5)
            lines += ["statement ok" if record.succeeds else "statement error", *sql]
        else:
            values = source.choices(VALUES, k=source.randrange(4))
            types = "".join(source.choices("ITR", k=source.randint(1, 4)))
            record = Query(line, "\n".join(sql), types, source.choice(SORT_MODES), source.choice([None, "x1"]), tuple(values))
            lines += [f"query {types} {record.sort_mode} {record.label or ''}", *sql]
            lines += ["----", *values] if values or source.random() < 0.5 else []
        lines.append("")
        expected += [record] if record and applies and not is_halted else []
    text = "".join(line + source.choice(["\n", "\r\n"]) for line in lines)
    return source.choice(["", "\ufeff"]) + (text.rstrip("\r\n") if source.random() < 0.5 else text), expected


class ParserTest(unittest.TestCase):
    def test_a_generated_file_parses_to_its_records(self) -> None:
        for seed in SEEDS:
            text, expected = generate(random.Random(seed))
            self.assertEqual(parse(text), expected, f"seed {seed}: {text!r}")

    def test_a_damaged_file_parses_or_names_one_of_its_lines(self) -> None:
        rejected = 0
        for seed in SEEDS:
            source = random.Random(seed)
            text, _ = generate(source)
            for _ in range(3):
                at = source.randint(0, len(text))
                text = text[:at] + source.choice(["", "\n", "\n\n", "\r", " #", "\0", "----\n"]) + text[at + source.randrange(9) :]
            try:
                for record in parse(text):
                    split(record.sql)
            except FormatError as error:
                rejected += 1
                self.assertTrue(text.split("\n")[error.line - 1].strip(), f"seed {seed}: {error}")
        self.assertTrue(0 < rejected < len(SEEDS), rejected)

    def test_mistakes_name_the_line_and_the_expected_form(self) -> None:
        for text, message in [
            ("\nstatement fine\nSELECT 1", "line 2: expected `statement ok` or `statement error`"),
            ("statement ok\n\nSELECT 1", "line 1: expected SQL"),
            ("query X\nSELECT 1", "line 1: expected `query TYPES"),
            ("query I sorted\nSELECT 1", "line 1: expected `query TYPES"),
            ("skipif mysql\n\nhalt", "line 1: expected `skipif ENGINE`, followed by a record"),
            ("# note\nloop i 0 9", "line 2: unknown record 'loop'"),
        ]:
            with self.subTest(text), self.assertRaisesRegex(FormatError, message):
                parse(text)

    def test_only_a_semicolon_that_ends_a_statement_splits(self) -> None:
        trigger = "CREATE TRIGGER r UPDATE ON t BEGIN SELECT 1; END;"
        self.assertEqual(split(f"SELECT ';';\n{trigger} SELECT 2"), ["SELECT ';';", trigger, "SELECT 2"])
