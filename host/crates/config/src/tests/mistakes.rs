//! Tests of the errors for invalid files: location, key, problem and fix.

use std::io;

use expect_test::expect;

use super::*;

#[test]
fn a_missing_file_is_named() {
    let error = Config::read(Path::new("config/shop.toml"), |_| {
        Err(io::ErrorKind::NotFound.into())
    });
    expect!["cannot read config/shop.toml: entity not found; give the path of a cluster file, for example config/cluster.toml"]
        .assert_eq(&error.expect_err("no file").to_string());
    let error = Config::read(Path::new("config/shop.toml"), |_| {
        Err(io::ErrorKind::InvalidData.into())
    });
    expect!["cannot read config/shop.toml: invalid data; save it as UTF-8"]
        .assert_eq(&error.expect_err("no text").to_string());
}

#[test]
fn broken_syntax_is_located() {
    check_text(
        "[cluster\nname = \"x\"\n",
        expect![
            "c:1:9: not valid TOML: unclosed table, expected `]`; see https://toml.io for the syntax"
        ],
    );
    check_text(
        "[cluster]\nname = bookshop\nname = \"a\"\n",
        expect![[r#"
            c:2:8: not valid TOML: string values must be quoted, expected literal string; see https://toml.io for the syntax
            c:3:1: name is defined twice; remove one of them"#]],
    );
    check_text(
        "[cluster]\nname = \"a\"\nname = \"b\"\n",
        expect!["c:3:1: name is defined twice; remove one of them"],
    );
    check_text(
        "[service.a]\n[service.a]\n",
        expect!["c:2:10: a is defined twice; remove one of them"],
    );
}

#[test]
fn what_is_missing_is_named_once_with_a_line_to_add() {
    check_text(
        "",
        expect![[r#"
        c:1:1: cluster: is missing; add a section [cluster]
        c:1:1: host: is missing; add a section [[host]]"#]],
    );
    check_text(
        "[cluster]\n[[host]]\nname = \"alpha\"\n",
        expect![[r#"
            c:1:2: cluster.name: is missing; add name = "bookshop"
            c:2:1: host.alpha.admin: is missing; add admin = "127.0.0.1:9101"
            c:2:1: host.alpha.peer: is missing; add peer = "127.0.0.1:7101"
            c:2:1: host.alpha.http: is missing; add http = "127.0.0.1:8080"
            c:2:1: host.alpha.api: is missing; add api = "127.0.0.1:7201""#]],
    );
    check(
        "[service.a]\nbuild = {}\nlinks = { \"a:b/c\" = {} }",
        expect![[r#"
        c:9:10: service.a.wasm: is missing; add wasm = "fraud_detection.wasm"
        c:10:1: service.a.build.cargo: is missing; add language = "python", or cargo = "fraud-detection", or command and output
        c:11:11: service.a.links."a:b/c".to: is missing; add to = "suggestions""#]],
    );
}

#[test]
fn an_unknown_key_gets_the_nearest_one_and_all_known_ones() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nlimts = {}",
        expect![
            "c:11:1: service.a.limts: unknown key; did you mean `limits`? valid keys: wasm, build, hosts, callers, instance, retire-after, storage, replicated, http, swap, limits, config, env, args, stdin, files, postgres, grants, links, stores, databases"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nmemory = \"1MiB\"",
        expect![
            "c:11:1: service.a.memory: unknown key; did you mean `limits.memory`? valid keys: wasm, build, hosts, callers, instance, retire-after, storage, replicated, http, swap, limits, config, env, args, stdin, files, postgres, grants, links, stores, databases"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nlimits = { log_lines_per_second = 5 }",
        expect![
            "c:11:12: service.a.limits.log_lines_per_second: unknown key; did you mean `log-lines-per-second`? valid keys: memory, time, stall, cpu, concurrency, queue, arguments, result, scratch, storage, writes, files, tmp, postgres-connections, log-lines-per-second"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\ncargo = \"a\"",
        expect![
            "c:11:1: service.a.cargo: unknown key; did you mean `build.cargo`? valid keys: wasm, build, hosts, callers, instance, retire-after, storage, replicated, http, swap, limits, config, env, args, stdin, files, postgres, grants, links, stores, databases"
        ],
    );
    check(
        "[services.a]\nwasm = \"a.wasm\"",
        expect![
            "c:9:2: services: unknown key; did you mean `service`? valid keys: cluster, host, service, store, database, telemetry, chaos"
        ],
    );
    check(
        "[zebra]",
        expect![
            "c:9:2: zebra: unknown key; valid keys: cluster, host, service, store, database, telemetry, chaos"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nto = \"b\"",
        expect![
            "c:11:1: service.a.to: unknown key; valid keys: wasm, build, hosts, callers, instance, retire-after, storage, replicated, http, swap, limits, config, env, args, stdin, files, postgres, grants, links, stores, databases"
        ],
    );
}

#[test]
fn a_wrong_type_says_what_to_write() {
    check(
        "[service.a]\nwasm = 3\nbuild = \"a\"\nhosts = 1\ninstance = true\nhttp = \"/\"\nlimits = []",
        expect![[r#"
            c:10:8: service.a.wasm: 3 is not a path; write it in quotes, for example "fraud_detection.wasm"
            c:11:9: service.a.build: "a" is not a table; write keys in braces or under a table header, for example { key = "value" }
            c:12:9: service.a.hosts: 1 is not a host selection; write "all" or a list of names, for example ["alpha", "beta"]
            c:13:12: service.a.instance: true is not an instance mode; write "per-call", "per-request" or "pooled", for example "per-call"
            c:14:8: service.a.http: "/" is not a table; write keys in braces or under a table header, for example { path = "/" }
            c:15:10: service.a.limits: [] is not a table; write keys in braces or under a table header, for example { memory = "64MiB" }"#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nconfig = { n = 0.8 }\ngrants = \"env:HOME\"\nlinks = 1",
        expect![[r#"
            c:11:16: service.a.config.n: 0.8 is not a string; write it in quotes, for example "0.8"
            c:12:10: service.a.grants: "env:HOME" is not a list; write ["env:HOME"]
            c:13:9: service.a.links: 1 is not a table; write keys in braces or under a table header, for example { key = "value" }"#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\ngrants = [1]\nhosts = [2]\nconfig = 5",
        expect![[r#"
            c:11:11: service.a.grants: 1 is not a grant; write "http:HOST:PORT", "tcp:HOST:PORT", "listen:IP:PORT", "udp:HOST:PORT", "listen-udp:IP:PORT" or "env:NAME", for example "http:api.example.org:443"
            c:12:10: service.a.hosts: 2 is not a name; write lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters, for example "fraud-detection"
            c:13:10: service.a.config: 5 is not a table of strings; write keys in braces or under a table header, for example { threshold = "0.8" }"#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\n[service.a.limits]\nmemory = 32\ntime = 1.5\nqueue = \"9\"",
        expect![[r#"
            c:12:10: service.a.limits.memory: 32 is not a size; write a number with B, KiB, MiB or GiB, for example "64MiB"
            c:13:8: service.a.limits.time: 1.5 is not a duration; write a number with us, ms, s, min or h, for example "250ms"
            c:14:9: service.a.limits.queue: "9" is not an integer; write digits without quotes, for example 128"#]],
    );
    check(
        "[service]\na = 1",
        expect![[
            r#"c:10:5: service.a: 1 is not a table; write keys in braces or under a table header, for example { key = "value" }"#
        ]],
    );
    check_text(
        "cluster = 1\nhost = 2\nservice = 3",
        expect![[r#"
            c:1:11: cluster: 1 is not a table; write keys in braces or under a table header, for example { name = "bookshop" }
            c:2:1: host: 2 is not a list of tables; write a header in double brackets for each table, for example [[host]]
            c:3:11: service: 3 is not a table; write keys in braces or under a table header, for example { key = "value" }"#]],
    );
    check_text(
        "[cluster]\nname = \"a\"\n[host]\nname = \"b\"",
        expect![
            "c:3:2: host: [host] is not a list of tables; write a header in double brackets for each table, for example [[host]]"
        ],
    );
}

#[test]
fn a_wrong_value_says_what_to_write() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nlimits = { memory = \"32MB\", time = \"5m\", cpu = \"2h\" }",
        expect![[r#"
        c:11:21: service.a.limits.memory: "32MB" is not a size; write a number with B, KiB, MiB or GiB, for example "32MiB"
        c:11:36: service.a.limits.time: "5m" is not a duration; write a number with us, ms, s, min or h, for example "5min"
        c:11:48: service.a.limits.cpu: "2h" is out of range; write a value from "1ms" to "1h""#]],
    );
    check(
        "[service.Fraud_Detection]\nwasm = \"\"",
        expect![[r#"
            c:9:10: service.Fraud_Detection: "Fraud_Detection" is not a name; write lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters, for example "fraud-detection"
            c:10:8: service.Fraud_Detection.wasm: "" is not a path; write it in quotes, for example "fraud_detection.wasm""#]],
    );
    check(
        "[service.a]\nwasm = \"oci://r/a\"\nhosts = \"alpha\"\ninstance = \"per_call\"\nhttp = { path = \"api/\" }",
        expect![[r#"
            c:10:8: service.a.wasm: "oci://r/a" does not begin with a registry; for example, write "ghcr.io/ann/greeter:1.0" or "ghcr.io/ann/greeter@sha256:…"
            c:11:9: service.a.hosts: "alpha" is not a host selection; write "all" or a list of names, for example ["alpha"]
            c:12:12: service.a.instance: "per_call" is not an instance mode; write "per-call", "per-request" or "pooled", for example "per-call"
            c:13:17: service.a.http.path: "api/" is not a path prefix; write a leading slash, then segments separated by slashes, with no trailing slash, for example "/api""#]],
    );
    check(
        "[service.a]\nwasm = \"x/a.wasm\"\nbuild = { cargo = \"-a\" }\ngrants = [\"HOME\", \"env:A\", \"env:A\"]",
        expect![[r#"
            c:11:19: service.a.build.cargo: "-a" is not a name; write lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters, for example "fraud-detection"
            c:12:11: service.a.grants: "HOME" is not a grant; write "http:HOST:PORT", "tcp:HOST:PORT", "listen:IP:PORT", "udp:HOST:PORT", "listen-udp:IP:PORT" or "env:NAME", for example "env:HOME"
            c:12:28: service.a.grants: "env:A" is granted twice; remove one"#]],
    );
    check(
        "[service.a]\nwasm = \"x/a.wasm\"\nbuild = { cargo = \"a\" }\nlinks = { \"shop/a\" = { to = \"a\" } }",
        expect![[r#"
            c:10:8: service.a.wasm: "x/a.wasm" is a path, but build writes the component to cargo's target directory; write only the file name, for example "a.wasm"
            c:12:11: service.a.links."shop/a": "shop/a" is not an interface; write namespace:package/interface in kebab-case, with or without @version, for example "bookshop:shop/suggestions""#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nretire-after = 5",
        expect![[
            r#"c:11:1: service.a.retire-after: only pooled instances retire; add instance = "pooled", or remove this key"#
        ]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\ninstance = \"pool\"\nretire-after = 0\nhosts = []",
        expect![[r#"
            c:11:12: service.a.instance: "pool" is not an instance mode; write "per-call", "per-request" or "pooled", for example "per-call"
            c:12:16: service.a.retire-after: 0 is out of range; write a value from 1 to 1000000
            c:13:9: service.a.hosts: the list of hosts is empty; add a host, or write "all""#]],
    );
}

#[test]
fn a_boolean_has_no_quotes() {
    check(
        "[chaos]\nenabled = \"false\"",
        expect![[
            r#"c:10:11: chaos.enabled: "false" is not a boolean; write true or false without quotes, for example false"#
        ]],
    );
    check(
        "[chaos]\nenabled = 1",
        expect![
            "c:10:11: chaos.enabled: 1 is not a boolean; write true or false without quotes, for example true"
        ],
    );
    check(
        "[chaos]\nenable = true",
        expect!["c:10:1: chaos.enable: unknown key; did you mean `enabled`? valid keys: enabled"],
    );
    check_text(
        &format!("chaos = true\n{BASE}"),
        expect![
            "c:1:9: chaos: true is not a table; write keys in braces or under a table header, for example { enabled = false }"
        ],
    );
}

#[test]
fn addresses_are_checked() {
    check_text(
        &BASE.replace("127.0.0.1:8080", "localhost:8080"),
        expect![[
            r#"c:5:8: host.alpha.http: "localhost:8080" is not an address; write IP:PORT, for example "127.0.0.1:8080""#
        ]],
    );
    check_text(
        &BASE.replace("127.0.0.1:8080", "8080"),
        expect![[
            r#"c:5:8: host.alpha.http: "8080" is not an address; write IP:PORT, for example "127.0.0.1:8080""#
        ]],
    );
    check_text(
        &BASE.replace("127.0.0.1:9101", "0.0.0.0:9101"),
        expect![[
            r#"c:8:9: host.alpha.admin: other hosts cannot reach this host at 0.0.0.0:9101; write a specific address of this host, or "127.0.0.1:9101" for local access only"#
        ]],
    );
    check_text(
        &BASE.replace("\"127.0.0.1:8080\"", "8080"),
        expect![[
            r#"c:5:8: host.alpha.http: 8080 is not an address; write IP:PORT, for example "127.0.0.1:8080""#
        ]],
    );
}

#[test]
fn names_of_files_are_no_names_of_hosts() {
    for name in ["certs", "authority", "beta-key"] {
        let error = Config::parse(
            Path::new("c"),
            &format!("{BASE}{}", BETA.replace("beta", name)),
        )
        .expect_err("the name is reserved");
        let expected = format!("{name:?} is reserved for the cluster's own files");
        assert!(error.to_string().contains(&expected), "{error}");
    }
}

#[test]
fn hosts_do_not_meet() {
    check(
        &BETA.replace("beta", "alpha"),
        expect![
            "c:10:8: host.name: the host on line 4 has the same name; give each host a unique name"
        ],
    );
    check(
        &BETA.replace("127.0.0.1:8081", "0.0.0.0:8080"),
        expect![
            "c:11:8: host.beta.http: 0.0.0.0:8080 is already used by host.alpha.http on line 5; use a different port for each"
        ],
    );
    check(
        &BETA.replace("127.0.0.1:8081", "127.0.0.1:9102"),
        expect![
            "c:14:9: host.beta.admin: 127.0.0.1:9102 is already used by host.beta.http on line 11; use a different port for each"
        ],
    );
    // Neither the same port on two machines nor port 0 is a conflict.
    check(
        &BETA
            .replace("127.0.0.1:8081", "10.0.0.2:8080")
            .replace("127.0.0.1:7102", "127.0.0.1:0"),
        expect![""],
    );
    check(
        &BETA
            .replace("127.0.0.1:8081", "127.0.0.1:0")
            .replace("127.0.0.1:7102", "127.0.0.1:0"),
        expect![""],
    );
}

#[test]
fn what_is_named_must_exist() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nhosts = [\"alpah\", \"gamma\", \"alpha\", \"alpha\"]",
        expect![[r#"
            c:11:10: service.a.hosts: there is no host "alpah"; did you mean "alpha"? hosts of this file: alpha
            c:11:19: service.a.hosts: there is no host "gamma"; hosts of this file: alpha
            c:11:37: service.a.hosts: "alpha" is listed twice; remove one"#]],
    );
    check(
        "[service.pay]\nwasm = \"a.wasm\"\nlinks = { \"a:b/c\" = { to = \"pey\" }, \"a:b/d\" = { to = \"ledger\" } }",
        expect![[r#"
        c:11:28: service.pay.links."a:b/c".to: there is no service "pey"; did you mean "pay"? services of this file: pay
        c:11:54: service.pay.links."a:b/d".to: there is no service "ledger"; services of this file: pay"#]],
    );
}

#[test]
fn one_prefix_has_one_service_on_each_host() {
    let service = |name: &str, hosts: &str, path: &str| {
        format!(
            "[service.{name}]\nwasm = \"a.wasm\"\nhosts = {hosts}\nhttp = {{ path = \"{path}\" }}\n"
        )
    };
    let both = |a: &str, b: &str| format!("{BETA}{a}{b}");
    check(
        &both(
            &service("a", "\"all\"", "/x"),
            &service("b", "[\"beta\"]", "/x"),
        ),
        expect![
            "c:22:17: service.b.http.path: a also serves /x on host beta; give one of them a different path or different hosts"
        ],
    );
    check(
        &both(
            &service("a", "[\"alpha\"]", "/x"),
            &service("b", "[\"beta\"]", "/x"),
        ),
        expect![""],
    );
    check(
        &both(
            &service("a", "\"all\"", "/x"),
            &service("b", "\"all\"", "/x/y"),
        ),
        expect![""],
    );
    check(
        "[service.a]\nwasm = \"a\"\nhttp = {}\n[service.b]\nwasm = \"b\"\nhttp = {}",
        expect![
            "c:14:1: service.b.http: a also serves / on host alpha; give one of them a different path or different hosts"
        ],
    );
}

#[test]
fn a_host_with_a_mistake_is_still_a_host_to_others() {
    let beta = BETA.replace("127.0.0.1:8081", "wrong");
    check(
        &format!("{beta}[service.a]\nwasm = \"a.wasm\"\nhosts = [\"beta\"]"),
        expect![[
            r#"c:11:8: host.beta.http: "wrong" is not an address; write IP:PORT, for example "127.0.0.1:8080""#
        ]],
    );
}

#[test]
fn columns_count_characters() {
    check(
        "[service.a]\nconfig = { \"größe\" = \"ä\", n = 1 }\nwasm = \"a.wasm\"",
        expect![[
            r#"c:10:31: service.a.config.n: 1 is not a string; write it in quotes, for example "1""#
        ]],
    );
}

#[test]
fn problems_print_as_json() {
    let error =
        Config::parse(Path::new("c.toml"), &format!("{BASE}[zebra]")).expect_err("unknown key");
    expect![[r#"[{"file":"c.toml","line":9,"column":2,"key":"zebra","message":"unknown key; valid keys: cluster, host, service, store, database, telemetry, chaos"}]"#]].assert_eq(&serde_json::to_string(error.problems()).expect("text"));
}

#[test]
fn callers_exist_and_secrets_are_somewhere() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\ncallers = [\"b\"]\n[service.c]\nwasm = \"c.wasm\"\ncallers = \"a\"\nconfig = { k = { fil = \"x\" } }",
        expect![[r#"
            c:11:12: service.a.callers: there is no service "b"; did you mean "a"? services of this file: a, c, api
            c:14:11: service.c.callers: "a" is not a caller selection; write "all" or a list of services, with "api" for external clients, for example ["a"]
            c:15:16: service.c.config.k: write a quoted string, or a source that each host reads: { file = "secrets/token" } or { env = "TOKEN" }"#]],
    );
}

#[test]
fn no_grant_leads_to_an_admin_interface() {
    let read = |grants: &str| {
        let text = format!("{BASE}[service.a]\nwasm = \"a.wasm\"\ngrants = [{grants}]");
        // A file that was already active before this check existed must still parse.
        assert!(Config::parse(Path::new("c"), &text).is_ok());
        let read = Config::read(Path::new("c"), |_| Ok(text));
        read.err().map(|error| error.to_string())
    };
    expect![[r#"c:11:11: service.a.grants: "http:localhost:9101" points to the admin interface of alpha, which gives full control of the cluster; components may not access it, so remove this grant"#]].assert_eq(&read("\"http:localhost:9101\"").unwrap_or_default());
    for grant in [
        "tcp:127.0.0.1:9101",
        "tcp:0.0.0.0:9101",
        "listen:127.0.0.1:9101",
    ] {
        assert!(read(&format!("{grant:?}")).is_some(), "{grant}");
    }
    for grant in [
        "tcp:127.0.0.1:9102",
        "http:10.0.0.1:9101",
        "http:shop.test:9101",
        "env:HOME",
    ] {
        assert_eq!(read(&format!("{grant:?}")), None);
    }
}

#[test]
fn a_component_is_made_by_cargo_or_by_a_command() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nbuild = { cargo = \"a\", command = \"make\" }",
        expect![
            "c:11:24: service.a.build.command: cannot be combined with cargo; remove one of them"
        ],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nbuild = { cargo = \"a\", watch = [\"src\"] }",
        expect![
            "c:11:24: service.a.build.watch: does not apply to cargo; remove this key, or use command instead of cargo"
        ],
    );
    check(
        "[service.a]\nbuild = { language = \"lua\", command = \"make\" }",
        expect![[r#"
            c:10:22: service.a.build.language: "lua" has no adapter; write python, javascript, typescript, go, rust or c, or use command and output instead
            c:10:29: service.a.build.command: cannot be combined with language; remove one of them"#]],
    );
    check(
        "[service.a]\nbuild = { command = \" \" }",
        expect![[r#"
            c:10:1: service.a.build.output: is missing; name the file that the command writes, for example output = "greeter.wasm"
            c:10:21: service.a.build.command: " " is not a command; write it as you would type it in a shell"#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nbuild = { command = \"make\", output = \"a.wasm\" }",
        expect!["c:10:1: service.a.wasm: the command's output is the component; remove wasm"],
    );
}

#[test]
fn what_is_around_a_component_is_named_as_it_can_be() {
    check(
        "[service.a]\nwasm = \"a.wasm\"\nenv = { \"A B\" = \"1\", C = 2, D = { path = \"d\" } }\nargs = \"--verbose\"\nfiles = \"\"\nstdin = 3",
        expect![[r#"
            c:11:1: service.a.env: "A B" is not a valid variable name; write one without = or spaces
            c:11:26: service.a.env.C: 2 is not a string; write it in quotes, for example "2"
            c:11:33: service.a.env.D: write a quoted string, or a source that each host reads: { file = "secrets/token" } or { env = "TOKEN" }
            c:12:8: service.a.args: "--verbose" is not a list; write ["--verbose"]
            c:13:9: service.a.files: "" is not a path; write it in quotes, for example "fraud_detection.wasm"
            c:14:9: service.a.stdin: 3 is not a path; write it in quotes, for example "fraud_detection.wasm""#]],
    );
    check(
        "[service.a]\nwasm = \"a.wasm\"\nargs = [1]\nhttp = { path = \"/api/...\" }",
        expect![[r#"
            c:11:9: service.a.args: 1 is not a string; write each in quotes, for example ["--verbose"]
            c:12:17: service.a.http.path: "/api/..." has a wildcard, but a path already matches everything below it; write "/api""#]],
    );
}
