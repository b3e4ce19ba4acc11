#!/bin/sh
# Builds the service: `sh bookshop/build.sh install|build`, in the service's directory.
# bookshop-host rewrites everything in bookshop/, so do not edit these files.
set -eu

generated=bookshop/generated
module='{{module}}'

fail() {
  echo "error: $*" >&2
  exit 1
}

command -v go >/dev/null || fail "go is not on PATH: install it from https://go.dev/dl/"
[ -f go.mod ] || fail "go.mod is missing: create it with \`go mod init NAME\`"

# Go reads the `toolchain` line as a minimum. The adapter uses the runtime's internals, so make it exact.
pinned=$(sed -n 's/^toolchain[[:space:]]*\(go[0-9a-z.]*\).*/\1/p' go.mod)
if [ -n "$pinned" ]; then export GOTOOLCHAIN="${GOTOOLCHAIN:-$pinned}"; fi
export CGO_ENABLED=0

for_wasm() { GOOS=wasip1 GOARCH=wasm "$@"; }

# Runs the step $1 unless the output of $2 is the same as after the step's last success.
if_changed() {
  [ "$($2 | cksum)" != "$(cat "$generated/.$1" 2>/dev/null)" ] || return 0
  $1
  $2 | cksum >"$generated/.$1"
}

interfaces() {
  bookshop-host --version
  cat bookshop/build.sh bookshop/native.awk
  find bookshop/wit -name '*.wit' | sort | xargs cat
}

bindings() {
  # The generator also writes stubs for exports next to go.mod, so it runs in a scratch directory.
  scratch=$generated/.scratch
  rm -rf "$scratch" "${generated:?}"/*
  mkdir -p "$scratch"
  echo "module $module" >"$scratch/go.mod"
  wit=$PWD/bookshop/wit
  (cd "$scratch" && bookshop-host wit bindings go --wit "$wit" --out "$generated" >/dev/null)
  rm -r "$scratch/$generated/wit_exports"
  mv "$scratch/$generated"/* "$generated"
  rm -r "$scratch"
  gofmt="$(go env GOROOT)/bin/gofmt"
  [ -x "$gofmt" ] || gofmt=gofmt
  "$gofmt" -w "$generated"
  for file in "$generated"/*/wit_bindings.go; do
    # Interfaces with resources belong to the host, and have no native form.
    if ! grep -q 'witRuntime\.Handle\|^package wasi_' "$file"; then
      awk -v directory="${file%/*}" -f bookshop/native.awk "$file"
      rm "$file"
      "$gofmt" -w "${file%/*}"
    fi
  done
}

# Prints the manifest, and every line that could be an import.
imports() {
  cat go.mod go.sum 2>/dev/null || true
  grep -rhE --include='*.go' --exclude-dir=generated --exclude-dir=vendor \
    '^import|^[[:space:]]*([[:alnum:]_.]+ +)?"[^" ]+"[[:space:]]*(//.*)?$' . | sort -u
}

dependencies() {
  case $(sed -n 's/^go[[:space:]]*1\.\([0-9]*\).*/\1/p' go.mod) in
  '' | ? | 1? | 2[0-5]) fail "go.mod: the service needs Go 1.26 or later: run \`go get go@1.26.0 toolchain@go1.26.3\`" ;;
  esac
  if [ ! -d vendor ]; then
    # Unlike `go mod tidy`, this keeps a requirement that nothing imports yet.
    if grep -q '^require' go.mod; then go mod download; fi
    for_wasm go list -mod=mod -e -deps ./... >/dev/null
    go list -mod=mod -e -deps -test ./... >/dev/null
  fi
  cgo='{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}'
  # Without -e this fails for a missing package, so that the next build tries again.
  for_wasm env CGO_ENABLED=1 go list -deps -f "$cgo" . >"$generated/.cgo" || unbuildable
}

unbuildable() {
  fail "the service does not build for WebAssembly (GOOS=wasip1). If the errors above are in a dependency, it may need an operating system: see \"What cannot run\" in docs/languages/go.md"
}

build() {
  if [ -s "$generated/.cgo" ] && ! grep -q '^// *bookshop:without-cgo' go.mod; then
    fail "$(paste -sd ' ' "$generated/.cgo") uses cgo, and C code cannot be linked into a Go service: use a pure Go package. If it also works with CGO_ENABLED=0, add the line \`// bookshop:without-cgo\` to go.mod"
  fi
  # The overlay adds one file to package main, which hands `main` to the adapter.
  cat >"$generated/.main.go" <<END
package main

import bookshopAdapter "$module/bookshop/adapter"

func init() { bookshopAdapter.Main = main }
END
  echo "{\"Replace\": {\"bookshop_main.go\": \"$generated/.main.go\"}}" >"$generated/.overlay.json"
  for_wasm go build -overlay "$generated/.overlay.json" -buildmode=c-shared -trimpath -buildvcs=false \
    -ldflags='-s -w -checklinkname=0' -o "$generated/.core.wasm" . || unbuildable
  bookshop-host wit component "$generated/.core.wasm" --wit bookshop/wit --out service.wasm
}

case ${1:-} in
install)
  mkdir -p "$generated"
  if_changed bindings interfaces
  if_changed dependencies imports
  ;;
build) build ;;
*) fail "usage: sh bookshop/build.sh install|build" ;;
esac
