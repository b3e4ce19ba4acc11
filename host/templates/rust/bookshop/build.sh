#!/bin/sh
# Builds a Rust service. bookshop-host runs `install` and then `build`, in the service's directory.
set -eu

target=wasm32-wasip2
generated=bookshop/generated

fail() {
    echo "error: $1" >&2
    exit 1
}

# Prints a checksum of everything that decides which dependencies the service has.
manifests() {
    {
        echo "${CC_wasm32_wasip2:-}"
        find . \( -name target -o -name '.?*' \) -prune -o \
            \( -name Cargo.toml -o -name Cargo.lock -o -name unsupported.awk \) -exec cat {} +
    } | cksum
}

install() {
    command -v cargo >/dev/null || fail "cargo is not installed; get it from https://rustup.rs"
    libraries=$(rustc --print target-libdir --target $target)
    if [ ! -d "$libraries" ]; then
        rustup target add $target || fail "Rust lacks the target $target; add it with rustup or your package manager"
    fi
    if [ "$(manifests)" = "$(cat $generated/installed 2>/dev/null)" ]; then
        return
    fi
    # This also downloads the dependencies and updates Cargo.lock.
    cargo tree --target $target --edges normal,features,no-proc-macro --prefix depth --color never >$generated/tree
    awk -v compiler="${CC_wasm32_wasip2:-}" -f bookshop/unsupported.awk $generated/tree >&2
    manifests >$generated/installed
}

build() {
    cargo build --release --lib --target $target --message-format json-render-diagnostics >$generated/messages
    # Only cargo knows its target directory and the library's name.
    built=$(sed -n 's/.*"reason":"compiler-artifact".*"\([^"]*\.wasm\)".*/\1/p' $generated/messages | tail -n 1)
    [ -n "$built" ] || fail 'cargo built no component; add crate-type = ["cdylib"] under [lib] in Cargo.toml'
    grep -q 'wasi:http/incoming-handler' "$built" || fail 'the service has no HTTP handler; add bookshop::serve!(app()); to src/lib.rs'
    cp "$built" $generated/service.wasm
    mv $generated/service.wasm service.wasm
}

mkdir -p $generated
case "${1:-}" in
install) install ;;
build) build ;;
*) fail "usage: sh bookshop/build.sh install|build" ;;
esac
