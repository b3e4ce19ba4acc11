// Part of wit-bindgen, under the Apache License 2.0 with LLVM exception: https://github.com/bytecodealliance/wit-bindgen

package wit_types

type Unit struct{}
