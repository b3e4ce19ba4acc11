// Written by `bookshop-host wit bindings go`. Do not edit.

package wit_types

// Unit stands for the missing type in result<_, E> and result<T>.
type Unit struct{}
