# Splits the formatted bindings of one interface into host.go and native.go in `directory`.
# Each function becomes a variable, so that a test can replace it. In native.go it only panics.

/^package / { package = $2 }

/^import \($/ { is_import = 1; next }
is_import && /^\)/ { is_import = 0; host = host "import (\n" all_imports ")\n"; head = native; native = ""; next }
is_import { all_imports = all_imports $0 "\n"; if (NF) imports[++count] = $0; next }

/^\/\/go:wasmimport |^func wasm_import_/ {
  host = host $0 "\n"
  if ($1 == "func") is_call_next = 1
  next
}

is_call_next && /^func / {
  name = $2
  sub(/\(.*/, "", name)
  sub(/^func [^(]*/, "var " name " = func")
  native = native $0 "\npanic(\"" package "." name " needs a host: assign your own function to it in a native program or test\")\n}\n"
  is_call_next = 0
  is_body = 1
}

{ host = host $0 "\n" }
!is_body { native = native $0 "\n"; if ($1 != "//") code = code $0 "\n" }
is_body && /^var / { code = code $0 "\n" }
/^}/ { is_body = 0 }

END {
  # Go rejects the imports that only the removed bodies used.
  for (i = 1; i <= count; i++) {
    split(imports[i], words)
    name = words[1]
    gsub(/"/, "", name)
    sub(/.*\//, "", name)
    if (index(code, name ".")) used = used "import " imports[i] "\n"
  }
  printf "//go:build wasip1\n\n%s", host > (directory "/host.go")
  printf "//go:build !wasip1\n\n%s%s%s", head, used, native > (directory "/native.go")
}
