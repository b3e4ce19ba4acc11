use super::interfaces::wit_folders;
use super::*;
use crate::cli::build::tests::folder;
use crate::cli::wit::packages;
use bookshop_os::disk::RealDisk;
use clap::Parser;
use expect_test::{Expect, expect};

#[derive(Parser)]
struct Typed {
    #[command(flatten)]
    arguments: Arguments,
}

/// Runs `new` in `root` with these arguments. Returns the error as the user sees it, with `root`
/// replaced by `HERE`.
fn new(root: &Path, typed: &str) -> Result<(), String> {
    let mut words: Vec<String> = ["new".to_owned()].into();
    words.extend(typed.split_whitespace().map(str::to_owned));
    words[1] = root.join(&words[1]).display().to_string();
    let typed = Typed::try_parse_from(words).map_err(|error| error.to_string())?;
    let done = run(&typed.arguments, &Os::real());
    done.map_err(|failure| {
        failure
            .messages()
            .join("\n")
            .replace(&root.display().to_string(), "HERE")
    })
}

fn text(path: &Path) -> String {
    let bytes = RealDisk
        .read(path)
        .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    String::from_utf8(bytes).expect("text")
}

/// Returns the relative paths of all files under a directory.
fn files(root: &Path) -> Vec<String> {
    let (mut found, mut left) = (Vec::new(), vec![root.to_owned()]);
    while let Some(path) = left.pop() {
        match RealDisk.list(&path) {
            Ok(below) => left.extend(below),
            Err(_) => found.push(
                path.strip_prefix(root)
                    .expect("below")
                    .display()
                    .to_string(),
            ),
        }
    }
    found.sort();
    found
}

#[test]
fn an_application_begins_with_one_service() {
    let root = folder("new-application");
    new(&root, "shop --lang python").expect("made");
    let (adapter, own): (Vec<String>, Vec<String>) = files(&root.join("shop"))
        .into_iter()
        .partition(|file| file.starts_with("hello/bookshop/"));
    assert!(adapter.contains(&"hello/bookshop/build.py".to_owned()));
    expect![[r#"
        .gitignore
        README.md
        config/cluster.toml
        hello/.gitignore
        hello/requirements.txt
        hello/service.py
        hello/test_service.py"#]]
    .assert_eq(&own.join("\n"));
    let cluster = text(&root.join("shop/config/cluster.toml"));
    let section = cluster
        .split_once("[service.")
        .expect("the file has a service")
        .1;
    expect![[r#"
        hello]
        http = { path = "/" }
        instance = "pooled"                  # reuses instances, so the service does not start on every call

        [service.hello.build]
        folder = "../hello"
        language = "python"
    "#]]
    .assert_eq(section);
}

#[test]
fn a_service_with_a_database_gets_its_section_and_migrations() {
    let root = folder("new-database");
    new(&root, "shop --lang python --database").expect("made");
    let shop = root.join("shop");
    new(&shop, "audit --lang js --import bookshop:platform/sql").expect("added");
    let config = Config::parse(&shop.join(FILE), &text(&shop.join(FILE))).expect("valid");
    for name in ["hello", "audit"] {
        let service = config.service(name).expect("the service exists");
        let database = config.service(service.capabilities.sql.databases["default"].as_str());
        let migrations = database.and_then(|it| it.migrations()).expect("a database");
        assert_eq!(text(&migrations.join("0001_init.sql")), MIGRATION);
    }
}

#[test]
fn services_are_added_and_call_each_other() {
    let root = folder("new-services");
    new(&root, "shop").expect("made");
    let shop = root.join("shop");
    let before = text(&shop.join(FILE));
    new(&shop, "greeter --export greeter --lang js").expect("added");
    new(
        &shop,
        "front/page --lang python --import greeter --import wasi:config/store",
    )
    .expect("added");
    let after = text(&shop.join(FILE));
    assert!(after.starts_with(&before), "existing content is preserved");
    assert!(
        after.contains("[service.page]\nhttp = { path = \"/page\" }\n"),
        "{after}"
    );
    assert!(after.contains("folder = \"../front/page\"\n"), "{after}");
    expect![[r#"
        package shop:greeter@0.1.0;

        /// The functions that other services can call.
        interface greeter {
          /// Greets a person by name.
          greet: func(name: string) -> string;
        }

        /// The imports and exports of this service.
        world service {
          export greeter;
        }
    "#]]
    .assert_eq(&text(&shop.join("greeter/wit/world.wit")));
    expect![[r#"
        package service:page;

        /// The imports and exports of this service.
        world service {
          import shop:greeter/greeter@0.1.0;
        }
    "#]]
    .assert_eq(&text(&shop.join("front/page/wit/world.wit")));
}

#[test]
fn an_interface_that_a_service_has_is_not_invented_again() {
    let root = folder("new-known");
    new(&root, "shop --lang js --export greeter").expect("made");
    let shop = root.join("shop");
    let known = new(&shop, "second --export greeter").expect_err("refused");
    expect!["--export: HERE/greeter/wit already has shop:greeter/greeter@0.1.0; choose another name or version, such as shop:greeter/greeter@0.2.0"]
        .assert_eq(&known);
    new(&shop, "second --export shop:greeter/greeter@0.2.0").expect("another version");
}

#[test]
fn an_application_that_cargo_builds_gets_only_what_is_meant_for_it() {
    let root = folder("new-workspace");
    new(&root, "books").expect("made");
    let (books, file) = (root.join("books"), root.join("books").join(FILE));
    let cargo = text(&file)
        + "\n[service.orders]\nwasm = \"orders.wasm\"\nbuild = { cargo = \"orders\" }\n";
    let written = RealDisk.write_atomic(&file, cargo.as_bytes());
    written.expect("written");
    new(&books, "gifts").expect("a separate application");
    assert_eq!(text(&file), cargo);
    assert!(text(&books.join("gifts").join(FILE)).contains("name = \"gifts\""));
    new(&books, &format!("cards --into {}", file.display())).expect("added");
    assert!(text(&file).starts_with(&cargo) && text(&file).contains("[service.cards]"));
}

fn has_placeholder(text: &str) -> bool {
    let names = [
        "name",
        "snake",
        "base",
        "module",
        "id",
        "Interface",
        "interfaceCamel",
        "path",
    ];
    names
        .iter()
        .any(|name| text.contains(&format!("{{{{{name}}}}}")))
}

#[test]
fn a_framework_application_gets_a_store_and_knows_its_path() {
    let root = folder("new-frameworks");
    new(&root, "shop --lang c").expect("made");
    let shop = root.join("shop");
    for name in Framework::value_variants().iter().map(argument) {
        new(&shop, &format!("{name} --framework {name}")).expect("added");
        let cluster = text(&shop.join(FILE));
        assert!(
            cluster.contains(&format!("stores = {{ default = \"{name}-data\" }}\n")),
            "{cluster}"
        );
        let is_set = cluster.contains(&format!("env = {{ BASE_PATH = \"/{name}\" }}\n"));
        assert!(is_set || text(&shop.join(&name).join("service.ts")).contains("\"/hono\""));
    }
    for file in files(&shop) {
        assert!(!has_placeholder(&text(&shop.join(&file))), "{file}");
    }
    expect!["there is no flask template in Go; remove --lang"]
        .assert_eq(&new(&shop, "a --framework flask --lang go").expect_err("refused"));
    expect!["--engine needs --lang javascript or --lang typescript"]
        .assert_eq(&new(&shop, "a --engine quickjs --lang go").expect_err("refused"));
}

#[test]
fn imports_get_the_settings_that_they_need() {
    let host = |name: &str, port: u16| {
        let [http, peer, api, admin] =
            [0, 1, 2, 3].map(|it| format!("\"127.0.0.1:{}\"", port + it));
        format!(
            "[[host]]\nname = \"{name}\"\nhttp = {http}\npeer = {peer}\napi = {api}\nadmin = {admin}\n"
        )
    };
    let check = |hosts: &[&str], typed: &str, expected: &[&str]| {
        let root = folder("new-settings");
        new(&root, "shop --lang c").expect("made");
        let file = root.join("shop").join(FILE);
        let added: String = hosts
            .iter()
            .zip([10, 20, 30])
            .map(|(name, port)| host(name, port))
            .collect();
        let written = RealDisk.write_atomic(&file, (text(&file) + &added).as_bytes());
        written.expect("written");
        new(&root, &format!("shop/a --lang python {typed}")).expect("added");
        let text = text(&file);
        assert!(expected.iter().all(|it| text.contains(it)), "{text}");
    };
    let (store, mapped) = (
        "--import wasi:keyvalue/store",
        "stores = { default = \"a-data\" }\n",
    );
    check(&[], store, &[mapped, "[store.a-data]\nreplicas = 1\n"]);
    check(
        &["b"],
        store,
        &[mapped, "replicas = 1\nhosts = [\"alpha\"]\n"],
    );
    check(&["b", "c"], store, &[mapped, "replicas = 3\n"]);
    check(
        &["b", "c", "d"],
        store,
        &["replicas = 3\nhosts = [\"alpha\", \"b\", \"c\"]\n"],
    );
    check(
        &[],
        "--import bookshop:platform/postgres",
        &["postgres = {", "grants = [\"tcp:"],
    );
    check(
        &[],
        "--import bookshop:platform/storage",
        &["storage = \"volatile\"\n"],
    );
    let timers = format!("--export a --import bookshop:platform/timers {store}");
    check(
        &["b"],
        &timers,
        &["hosts = [\"alpha\"]\n", "replicated = { replicas = 1 }\n"],
    );
}

#[test]
fn every_template_is_filled_and_its_world_can_be_read() {
    for language in Language::value_variants() {
        for offers in [
            "--http",
            "--export price-list",
            "--http --import bookshop:platform/scratch",
        ] {
            let root = folder(&format!("new-{language:?}"));
            new(
                &root,
                &format!("shop --lang {} {offers}", argument(language)),
            )
            .expect("made");
            for file in files(&root) {
                let text = text(&root.join(&file));
                assert!(!has_placeholder(&text), "{file}: {text}");
            }
            for wit in wit_folders(&root, &RealDisk) {
                packages::read(&RealDisk, &wit)
                    .unwrap_or_else(|error| panic!("{}: {error}", wit.display()));
            }
        }
    }
}

#[test]
fn what_cannot_be_made_is_said_and_nothing_changes() {
    let root = folder("new-mistakes");
    new(&root, "shop").expect("made");
    let shop = root.join("shop");
    let before = files(&root);
    let check = |folder: &Path, typed: &str, expected: Expect| {
        expected.assert_eq(&new(folder, typed).expect_err("refused"));
        assert_eq!(files(&root), before);
    };
    check(
        &root,
        "shop",
        expect![
            "HERE/shop is already an application; to add a service: bookshop-host new HERE/shop/NAME"
        ],
    );
    check(
        &root,
        "My_Shop",
        expect![[
            r#"the directory name is used as the application or service name, but "My_Shop" is not a name; write lower-case letters, digits and single hyphens, starting with a letter, at most 63 characters, for example "my-shop""#
        ]],
    );
    check(
        &shop,
        "hello",
        expect!["HERE/config/cluster.toml already has a service hello; choose another name"],
    );
    check(
        &shop,
        "a --import greeter",
        expect![
            "--import: unknown interface greeter; `bookshop-host wit packages` lists the platform's interfaces"
        ],
    );
    check(
        &shop,
        "a --export a:b",
        expect![[
            r#"--export: "a:b" is not an interface; write namespace:package/interface in kebab-case, with or without @version, for example "bookshop:shop/suggestions""#
        ]],
    );
    check(
        &shop,
        "a --export wasi:config/store@0.2.0-rc.1",
        expect![
            "--export: the platform already has wasi:config/store@0.2.0-rc.1; choose another name or version, such as wasi:config/store@0.2.0"
        ],
    );
    let cluster = shop.join(FILE).display().to_string();
    check(
        &root,
        &format!("a --into {cluster}"),
        expect!["the service's directory must be inside the application's directory HERE/shop"],
    );
    RealDisk
        .write_atomic(&shop.join("taken/Cargo.toml"), b"mine")
        .expect("written");
    let taken = new(&shop, "taken").expect_err("refused");
    assert_eq!(
        taken,
        "HERE/taken/Cargo.toml already exists; choose another directory"
    );
    assert_eq!(text(&shop.join("taken/Cargo.toml")), "mine");
}

#[test]
fn keywords_are_escaped_in_wit_and_refused_in_code() {
    let root = folder("new-keywords");
    for (typed, service) in [
        ("stream --lang python --export list", "stream/list"),
        ("stream/record --lang go --import list", "stream/record"),
    ] {
        new(&root, typed).expect("made");
        let wit = root.join(service).join("wit");
        packages::read(&RealDisk, &wit).expect("valid WIT");
    }
    for (typed, said) in [
        ("shop --export match", "match is reserved in Rust"),
        ("type --export greeter", "type is reserved in Rust"),
        ("shop --lang javascript --export delete", "in JavaScript"),
    ] {
        let error = new(&root, typed).expect_err("refused");
        assert!(error.contains(said), "{error}");
    }
    assert!(RealDisk.list(&root.join("shop")).is_err());
}
