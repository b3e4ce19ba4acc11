"""Exports the functions of `wit/world.wit` to other services."""

from wit_world import exports

import service


class {{Interface}}(exports.{{Interface}}):
    def greet(self, name: str) -> str:
        return service.greet(name)
