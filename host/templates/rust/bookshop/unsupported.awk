# Names the dependencies that cannot run in a component, before cargo spends minutes on them.
# Reads `cargo tree --edges normal,features --prefix depth`, whose lines look like
# `2tokio v1.54.1` and `1axum feature "json"`. Exits with 1 if it finds any.

# Reports only the first problem under each dependency in Cargo.toml: the rest follow from it.
function refuse(what, reason, fix) {
    if (direct in refused) return
    refused[direct] = 1
    status = 1
    printf "error: %s cannot run in a service: %s\n", what, reason
    if (direct != name) printf "  it is needed by %s in Cargo.toml\n", direct
    printf "  fix: %s\n", fix
}

{
    match($1, /^[0-9]+/)
    depth = substr($1, 1, RLENGTH) + 0
    name = substr($1, RLENGTH + 1)
    feature = $2 == "feature" ? $3 : ""
    gsub(/"/, "", feature)
    if (depth == 1) direct = name
    remove = "turn off the feature of " direct " that needs it, or use another crate"
}

depth == 0 { next }

name == "axum" && feature ~ /^(default|tokio|ws)$/ {
    refuse("axum's feature \"" feature "\"", "it needs tokio's sockets, but the host does the listening",
        direct == name ? "write axum = { version = \"0.8\", default-features = false, features = [\"json\", \"query\"] }" : remove)
}

name == "tokio" && feature ~ /^(full|rt-multi-thread|net|fs|io-std|process|signal)$/ {
    refuse("tokio's feature \"" feature "\"", "it needs threads or sockets, and a component has one thread",
        direct == name ? "use only the features io-util, macros, rt, sync and time" : remove)
}

name == "reqwest" {
    refuse(name, "it needs tokio's sockets", "send requests with bookshop::http")
}

name ~ /^(sqlx-postgres|tokio-postgres|pq-sys)$/ {
    refuse(name, "it opens its own connections", "use bookshop::postgres")
}

name == "libsqlite3-sys" && compiler == "" {
    refuse(name, "it contains C code, and a service has no file for a database", "use bookshop::sql")
}

# The exceptions are written in Rust, despite their names.
compiler == "" && name ~ /-sys$|^ring$/ && name !~ /^(dirs|js|linux-raw|web|windows)-sys$/ {
    refuse(name, "it contains or links C code",
        "use a pure Rust crate; if its C code supports WASI, set CC_wasm32_wasip2 to the clang of wasi-sdk")
}

END { exit status }
