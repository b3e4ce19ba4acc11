#!/bin/sh
# Builds or tests the service: `sh bookshop/build.sh install|build|test`, in the service's directory.
# bookshop-host rewrites everything in bookshop/, so do not edit these files.
set -eu

version=0.17.1
generated=bookshop/generated

fail() {
  echo "error: $*" >&2
  exit 1
}

# Skips the launcher in .venv/bin, which starts Python and stops working when the directory moves.
zig() { .venv/lib/python*/site-packages/ziglang/zig "$@"; }

install() {
  if [ ! -f ".venv/ziglang-$version" ]; then
    python3 -m venv --clear .venv || fail "the C compiler is installed with pip: install Python 3 and its venv module"
    .venv/bin/python -m pip install --quiet --disable-pip-version-check "ziglang==$version"
    touch ".venv/ziglang-$version"
  fi
  digest=$({ bookshop-host --version && cat bookshop/build.sh && find bookshop/wit -name '*.wit' | sort | xargs cat; } | cksum)
  if [ "$digest" != "$(cat "$generated/.digest" 2>/dev/null)" ]; then
    bookshop-host wit bindings c --wit bookshop/wit --out "$generated" >/dev/null
    # A native test gets only the helpers, and defines the functions of other services itself.
    {
      printf '#include "bindings.h"\n#include <stdlib.h>\n#include <string.h>\n'
      echo '#define cabi_realloc(old, old_size, alignment, size) ((size) > 0 ? realloc(old, size) : (void *)1)'
      awk '/^void ([a-z0-9_]*_free|bindings_string_[a-z_]*)\(/, /^}/' "$generated/bindings.c"
    } >"$generated/helpers.c"
    echo "$digest" >"$generated/.digest"
  fi
}

# Runs a compiler command on the service's sources, with the flags in compile_flags.txt.
compile() {
  set -- "$@" -std=gnu17 -Wall -Wextra -UNDEBUG -I. bookshop/src/*.c
  while IFS= read -r argument; do
    [ -z "$argument" ] || set -- "$@" "$argument"
  done <<END
$(find . \( -path ./bookshop -o -path ./test -o -name '.?*' \) -prune -o -name '*.c' -print | LC_ALL=C sort)
$([ ! -f compile_flags.txt ] || sed "1s/^$(printf '\357\273\277')//" compile_flags.txt | tr -d '\r')
END
  "$@"
}

case ${1:-} in
install) install ;;
build)
  compile zig cc --target=wasm32-wasi -mexec-model=reactor -Os -s -Wl,-z,stack-size=1048576 \
    -o "$generated/.core.wasm" "$generated/bindings.c" bookshop/src/host/*.c
  bookshop-host wit component "$generated/.core.wasm" --wit bookshop/wit --out service.wasm
  ;;
test)
  install
  # shellcheck disable=SC2086 # CC may include flags.
  compile ${CC:-zig cc} -g -o "$generated/.test" "$generated/helpers.c" bookshop/src/native/*.c test/*.c -lm
  "$generated/.test"
  ;;
*) fail "usage: sh bookshop/build.sh install|build|test" ;;
esac
