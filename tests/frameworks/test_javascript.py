"""The JavaScript and TypeScript templates on both engines, the build's messages, and the guide."""

import json
import unittest

import harness

# The top level needs a running host, and it catches the resulting error during the build.
TOP_LEVEL = """import { config, store } from "./bookshop/index.js";

let shelf = "unknown";
try {
  shelf = process.env.SHELF;
} catch {}
const greeting = config.get("greeting");
const instance = Math.random();

export function answer(method, path, body) {
  if (path === "/store") store().get("key");
  console.log("somebody asks", path);
  return { status: 201, text: JSON.stringify({ shelf, greeting, body, random: [instance, Math.random(), crypto.randomUUID()] }) };
}
"""

COUNTER = """import { store } from "./bookshop/index.js";

export function greet(name: string): string {
  if (name === "nobody") throw new RangeError("no such reader");
  const visits = store();
  visits.updateJson(`name/${name}`, () => "ä");
  return `Hello, ${name} ${visits.increment(name)} ${visits.jsonEntries("name/")}!`;
}
"""


@harness.slow
class JavaScript(unittest.TestCase):
    def test_the_template_under_dev(self) -> None:
        app = harness.Application("javascript", "--lang", "javascript")
        self.assertIn("# pass 2", app.shell("npm test", "hello"))
        with app.running("dev"):
            self.assertEqual([app.request(path).text for path in ("/", "/Ann")], ["Hello, world!\n", "Hello, Ann!\n"])
            self.assertEqual(app.request("/", "PUT", b"unread").status, 405)
            app.write("hello/service.js", 'export default {\n  fetch() {\n    return "text";\n  },\n};\n')
            harness.until("the edit responds", lambda: app.request("/").status == 500)
            harness.until("the error is logged", lambda: "fetch must return a Response, but returned text" in app.output())

    def test_top_level_code_sees_the_running_host(self) -> None:
        for engine in ("starlingmonkey", "quickjs"):
            with self.subTest(engine):
                app = harness.Application(f"javascript-{engine}", "--lang", "javascript", "--engine", engine)
                self.assertIn("# pass 2", app.shell("npm test", "hello"))
                app.write("config/cluster.toml", app.read("config/cluster.toml").replace('instance = "pooled"', ""))
                app.configure('config = { greeting = "Tere" }\nenv = { SHELF = "7" }')
                # A bundle of this size gets a full build even under `dev`.
                app.write("hello/large.txt", "x" * 1_500_000)
                app.write("hello/service.js", TOP_LEVEL + 'import large from "./large.txt";\nglobalThis.large = large;\n')
                with app.running("dev"):
                    self.check_top_level(app)

    def check_top_level(self, app: harness.Application) -> None:
        self.assertIn("top-level code uses process.env (service.js:5)", app.output())
        answers = [app.request("/", "POST", "Tšehhov 📚".encode() + b"\xff") for _ in range(2)]
        self.assertEqual((answers[0].status, answers[0].headers["Content-Type"]), (201, "text/plain; charset=utf-8"))
        self.assertEqual(answers[0].json() | {"random": []}, {"shelf": "7", "greeting": "Tere", "body": "Tšehhov 📚\ufffd", "random": []})
        self.assertEqual(len({value for answer in answers for value in answer.json()["random"]}), 6)
        self.assertEqual(app.request("/store").status, 500)
        for text in ("somebody asks /", 'add stores = { default = "data" }', "at answer (service.js:11)"):
            harness.until(f"the log has {text}", lambda text=text: text in app.output(), 30)  # type: ignore[misc]

    def test_exported_functions_run_on_both_engines(self) -> None:
        app = harness.Application("typescript-export", "--lang", "typescript", "--export", "greeter", "--import", "wasi:keyvalue/store")
        self.assertIn("# pass 1", app.shell("npm test", "greeter"))
        app.write("greeter/service.ts", COUNTER)
        api = f"127.0.0.1:{app.ports[7201]}"
        for visit, engine in enumerate(("quickjs", "starlingmonkey"), 1):
            app.edit("greeter/package.json", '"quickjs"', f'"{engine}"')
            with self.subTest(engine), app.running():
                self.assertIn(f"Hello, Ann {visit} name/Ann,ä!", app.cli("call", "--api", api, "greeter.greet", '"Ann"'))
                app.cli("call", "--api", api, "greeter.greet", '"nobody"', succeeds=False)
                harness.until("the stack trace is logged", lambda: "at greet (service.ts:4)" in app.output(), 30)

    def test_the_build_explains_mistakes(self) -> None:
        app = harness.Application("typescript-mistakes", "--lang", "typescript", "--engine", "quickjs")
        self.assertIn("# pass 2", app.shell("npm test", "hello"))
        (app.root / "hello/service.test.ts").unlink()
        app.shell("node bookshop/build.mjs install", "hello")
        packages = {
            "outer": 'require("inner");',
            "inner": 'require("node:fs"); require("net");',
            "threaded": 'require("worker_threads");',
            "addon": 'require("./addon.node");',
            "compiled": 'require("path");',
            "events": 'module.exports = "stand-in";',
            "optional": 'try { require("fs"); } catch {}',
        }
        for name, code in packages.items():
            app.write(f"hello/node_modules/{name}/package.json", json.dumps({"name": name, "version": "1.0.0"}))
            app.write(f"hello/node_modules/{name}/index.js", code)
        app.write("hello/node_modules/addon/addon.node", "")
        app.write("hello/node_modules/compiled/binding.gyp", "")

        def check(source: str, message: str) -> None:
            app.write("hello/service.ts", source)
            self.assertIn(message, app.cli("build", succeeds=False))

        cannot = ", imported by service.ts, cannot run in WebAssembly: it"
        check('import "outer";', f"the package outer{cannot} needs Node's built-in modules fs, net")
        check('import "threaded";', f"the package threaded{cannot} needs worker threads")
        check('import "addon";', f"the package addon{cannot} is a native addon")
        check('import "compiled";', f"the package compiled{cannot} is a native addon")
        check('\nimport "node:fs";', "service.ts:2 cannot run in WebAssembly: it needs Node's built-in module fs")
        check('import "shop:absent/absent";', "the service does not import shop:absent/absent; add it to wit/world.wit")
        check('import "optional";\nthrow new Error("closed");', "the service cannot start: Error: closed\n    at service.ts (service.ts:2)")
        check('import events from "node:events";\nthrow new Error(String(events));', "the service cannot start: Error: stand-in")
        check("export default { fetch() {} };", "QuickJS has no Request or Response")
        app.edit("hello/package.json", '"quickjs"', '"v8"')
        check("", 'bookshop.engine is "v8"; use "starlingmonkey" or "quickjs"')

    def test_the_guide(self) -> None:
        harness.run_guide("docs/languages/javascript.md")
