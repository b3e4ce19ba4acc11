"""The application that `new` of release 88d37bd created still builds and runs."""

import unittest

import harness


@harness.slow
class Released(unittest.TestCase):
    def test_builds_from_its_sources_and_serves(self):
        application = harness.Application("released", "--lang", "c")
        application.copy("../released/88d37bd/new", "old")
        script = 'for path in "" /in-c /in-javascript; do curl --silent --fail $BOOKSHOP_URL$path/Ann; done'
        output = application.cli("test", "old/config/cluster.toml", "--", "sh", "-c", script)
        self.assertEqual(output.count("Hello, Ann!"), 3, output)
