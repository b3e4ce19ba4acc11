//! Database address features (multiple servers, failover, authentication and TLS), and how `check`
//! validates them.

use super::{assert_says, on_both_routes, query, start, uses, value};
use crate::support::cluster::{Cluster, free_ports, write_config};
use crate::support::paths::{self, guest};
use crate::support::postgres_server::{Certificate, PASSWORD, Postgres, Route};
use crate::support::test_host::{TestHost, service};
use serde_json::json;
use std::path::Path;
use tokio::process::Command;

/// Returns the section of a service whose databases `db0`, `db1` and so on have these addresses,
/// with grants for `ports`.
fn with_addresses(server: &Postgres, addresses: &[&str], ports: &[u16]) -> String {
    let entry = |(index, address)| format!("db{index} = {{ file = {:?} }}", server.file(address));
    let entries: Vec<String> = addresses.iter().copied().enumerate().map(entry).collect();
    let grant = |port| ["127.0.0.1", "localhost"].map(|host| format!("tcp:{host}:{port}"));
    let grants: Vec<String> = ports.iter().flat_map(grant).collect();
    let more = format!(
        "postgres = {{ {} }}\ngrants = {grants:?}\n",
        entries.join(", ")
    );
    service("sql", &guest("fixture-postgres"), &more)
}

/// Runs `statement` against each address, and asserts that the result contains the paired string.
/// Returns the service's log.
async fn assert_answers(
    server: &Postgres,
    ports: &[u16],
    statement: &str,
    cases: &[(String, &str)],
) -> String {
    let addresses: Vec<&str> = cases.iter().map(|(address, _)| address.as_str()).collect();
    let host = TestHost::start(&with_addresses(server, &addresses, ports)).await;
    for (index, (address, part)) in cases.iter().enumerate() {
        let arguments: [&str; 3] = [
            &format!("\"db{index}\""),
            &json!(statement).to_string(),
            "[]",
        ];
        let reply = host
            .call("sql.query", &arguments)
            .await
            .expect("call should succeed")
            .remove(0);
        assert!(
            reply.contains(part),
            "{address}: {part:?} is missing in {reply}"
        );
    }
    host.log("sql").await.join("\n")
}

#[tokio::test]
async fn a_connection_that_can_no_longer_write_is_replaced() {
    on_both_routes(async |server, route| {
        // Only the pooler's new sessions get the setting.
        server
            .psql("CREATE TABLE notes (); ALTER ROLE shop SET default_transaction_read_only = on")
            .await;
        server.stop().await;
        server.start_again().await;
        let host = start(server, route, "").await;
        assert_eq!(
            value(&host, "SHOW transaction_read_only").await,
            "text(\"on\")"
        );
        server
            .psql("BEGIN READ WRITE; ALTER ROLE shop RESET ALL; COMMIT")
            .await;
        let add = "INSERT INTO notes DEFAULT VALUES";
        assert_says(&query(&host, add, "[]").await, &["25006"]);
        assert_says(&query(&host, add, "[]").await, &["affected: 1"]);
    })
    .await;
}

#[tokio::test]
async fn the_first_server_that_fits_is_used_until_it_stops_fitting() {
    let (old, new) = tokio::join!(Postgres::start(None), Postgres::start(None));
    let ports = [
        free_ports(1)[0],
        old.port(Route::Direct),
        new.port(Route::Direct),
    ];
    let servers = ports.map(|port| format!("127.0.0.1:{port}")).join(",");
    let address = |target: &str| {
        format!("postgres://shop:{PASSWORD}@{servers}/postgres?target_session_attrs={target}")
    };
    let [_, at_old, at_new] = ports.map(|port| format!("integer({port})"));
    let which = "SELECT inet_server_port()";
    let section = with_addresses(&old, &[&address("read-write")], &ports);
    let host = TestHost::start(&section.replace("db0 =", "shop =")).await;
    assert_eq!(value(&host, which).await, at_old);
    old.psql("ALTER SYSTEM SET default_transaction_read_only = on")
        .await;
    old.reload().await;
    assert_eq!(value(&host, which).await, at_new);
    let cases = [
        (address("read-only"), at_old.as_str()),
        (address("primary"), &at_old),
        (address("prefer-standby"), &at_old),
        (address("standby"), "is not a standby"),
    ];
    assert_answers(&old, &ports, which, &cases).await;
}

#[tokio::test]
async fn every_login_method_works_and_no_password_is_shown() {
    let server = Postgres::start(None).await;
    server.psql(
        "CREATE USER scram PASSWORD 'a@second/half?'; CREATE USER plain PASSWORD 'p'; \
         SET password_encryption = md5; CREATE USER hashed PASSWORD 'h'; CREATE USER at PASSWORD 'a@secondhalf'",
    )
    .await;
    server
        .psql("CREATE DATABASE latin ENCODING LATIN1 TEMPLATE template0")
        .await;
    server
        .authenticate_by("host all plain all password\nhost all all all md5\n")
        .await;
    let ports = [Route::Direct, Route::Pooled].map(|route| server.port(route));
    let at = format!("127.0.0.1:{}/postgres", ports[0]);
    let cases = [
        (
            format!("postgres://scram:a%40second%2Fhalf%3F@{at}"),
            "scram õ",
        ),
        (format!("postgres://at:a@secondhalf@{at}"), "at õ"),
        (
            format!("\u{feff}postgresql://{at}?user=plain&password=p \r\n"),
            "plain õ",
        ),
        (
            format!("postgres://hashed:h@{at}?options=-c%20role%3Dhashed"),
            "hashed õ",
        ),
        (server.address(Route::Pooled) + "?dbname=latin", "shop õ"),
        (
            format!("postgres://scram:a@second/half?@{at}"),
            "not-configured",
        ),
        (format!("postgres://scram:a@second/half@{at}"), "%40"),
        (
            format!("postgres://scram:secondhalf@{at}"),
            "authentication failed",
        ),
        (format!("postgres://scram@{at}"), "requires a password"),
    ];
    let log = assert_answers(
        &server,
        &ports,
        "SELECT current_user || ' ' || chr(245)",
        &cases,
    )
    .await;
    assert!(!log.contains("second"), "{log}");

    let good = server.address(Route::Direct);
    for (address, problem) in [
        (format!("{good}?connect_timeout=10"), None),
        (format!("{good}?sslcrl=revoked.pem"), Some("sslcrl")),
        (format!("{good}?sslrootcert=absent.pem"), Some("absent.pem")),
        (
            good.replace("127.0.0.1", "127.0.0.2"),
            Some("tcp:127.0.0.2"),
        ),
        (format!("postgres://scram:a@second/half@{at}"), Some("%40")),
    ] {
        let (config, _) = write_config(&["alpha"], &with_addresses(&server, &[&address], &ports));
        let output = Command::new(paths::program())
            .arg("check")
            .arg(config)
            .output();
        let output = output.await.expect("failed to run the binary");
        let reply = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.success(), problem.is_none(), "{reply}");
        assert_says(&reply, problem.as_slice());
        assert!(
            !reply.contains("second") && !reply.contains(PASSWORD),
            "{reply}"
        );
    }
}

async fn openssl(folder: &Path, arguments: &str) {
    let mut command = Command::new("openssl");
    let output = command
        .current_dir(folder)
        .args(arguments.split(' '))
        .output();
    let output = output.await.expect("failed to run openssl");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[tokio::test]
async fn certificates_are_verified_as_libpq_does() {
    let folder = paths::data().join(paths::unique("certificates"));
    std::fs::create_dir_all(&folder).expect("failed to create the directory");
    let request = |name: &str, subject: &str| {
        format!(
            "req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout {name}.key -subj /CN={subject}"
        )
    };
    // The second CA has the same name as the first, but a different key.
    for (name, subject) in [
        ("root", "root"),
        ("impostor", "root"),
        ("self-signed", "localhost"),
    ] {
        openssl(
            &folder,
            &format!("{} -x509 -out {name}.crt", request(name, subject)),
        )
        .await;
    }
    std::fs::write(folder.join("names"), "subjectAltName=DNS:localhost")
        .expect("failed to write the file");
    for (name, subject, extensions) in [
        ("bare", "localhost", ""),
        ("modern", "db", " -extfile names"),
        ("client", "reader", ""),
    ] {
        openssl(
            &folder,
            &format!("{} -out {name}.csr", request(name, subject)),
        )
        .await;
        let signing = "x509 -req -CA root.crt -CAkey root.key -CAcreateserial";
        openssl(
            &folder,
            &format!("{signing} -in {name}.csr -out {name}.crt{extensions}"),
        )
        .await;
    }
    let file = |name: &str| folder.join(name).display().to_string();
    let read = |name: String| {
        std::fs::read_to_string(file(&name)).expect("openssl should have written the file")
    };
    for (name, root) in [
        ("self-signed", "self-signed.crt"),
        ("bare", "root.crt"),
        ("modern", "root.crt"),
    ] {
        let (certificate, key) = (read(format!("{name}.crt")), read(format!("{name}.key")));
        let server = Postgres::start(Some(&Certificate { certificate, key })).await;
        let authority = server.file(&read("root.crt".into()));
        server
            .psql(&format!(
                "ALTER SYSTEM SET ssl_ca_file = '{}'",
                authority.display()
            ))
            .await;
        server.psql("CREATE USER reader").await;
        server
            .authenticate_by("hostssl all reader all cert\nhostssl all all all scram-sha-256\n")
            .await;
        let (port, root) = (server.port(Route::Direct), file(root));
        let by_ip = server.address(Route::Direct);
        let by_name = by_ip.replace("127.0.0.1", "localhost");
        let full = format!("sslmode=verify-full&sslrootcert={root}");
        let client = format!(
            "sslcert={}&sslkey={}",
            file("client.crt"),
            file("client.key")
        );
        let secured = "boolean(true)";
        let cases = [
            (format!("{by_name}?{full}&channel_binding=require"), secured),
            (format!("{by_name}?{full}&hostaddr=127.0.0.1"), secured),
            (format!("{by_ip}?{full}"), "NotValidForName"),
            (
                format!("{by_ip}?sslmode=verify-ca&sslrootcert={root}"),
                secured,
            ),
            (
                format!(
                    "{by_name}?sslmode=require&sslrootcert={}",
                    file("impostor.crt")
                ),
                "invalid peer certificate",
            ),
            (format!("{by_name}?sslmode=require"), "sslrootcert"),
            (
                format!("postgres://reader@localhost:{port}/postgres?{full}&{client}"),
                secured,
            ),
            (format!("{by_ip}?sslmode=disable"), "no encryption"),
            (by_ip.clone(), secured),
        ];
        let statement = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
        assert_answers(&server, &[port], statement, &cases).await;
        if name == "self-signed" {
            assert_trusted_by_environment(&server, Path::new(&root)).await;
        }
    }
}

async fn assert_trusted_by_environment(server: &Postgres, root: &Path) {
    let more = uses(
        server,
        Route::Direct,
        "?sslmode=verify-full&host=localhost&hostaddr=127.0.0.1",
    );
    let (config, hosts) = write_config(
        &["alpha"],
        &service("sql", &guest("fixture-postgres"), &more),
    );
    let cluster = Cluster::spawn_trusting(root, &config, hosts);
    cluster.until_state("alpha", "running").await;
    let client = cluster.client("alpha").await;
    let (arguments, options) = (json!(["shop", "SELECT 1", []]), Default::default());
    let reply = client.call_json("sql", "query", &arguments, &options).await;
    assert_says(
        &reply.expect("call should succeed").to_string(),
        &["\"affected\":1"],
    );
    cluster.terminate().await;
}
