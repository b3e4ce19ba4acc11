// Written by `bookshop-host wit bindings go`. Do not edit.

package wit_types

// The cases of a Result, as Tag returns them. They are the discriminants of the canonical ABI.
const (
	ResultOk = iota
	ResultErr
)

// Result is WIT's result<T, E>. A side without a type is Unit.
type Result[T, E any] struct {
	// An interface, so that == compiles for results of any types.
	payload any
	failed  bool
}

// Ok returns a successful Result.
func Ok[T, E any](success T) Result[T, E] { return Result[T, E]{payload: success} }

// Err returns a failed Result.
func Err[T, E any](failure E) Result[T, E] { return Result[T, E]{payload: failure, failed: true} }

// IsOk reports whether the Result is a success.
func (r Result[T, E]) IsOk() bool { return !r.failed }

// IsErr reports whether the Result is a failure.
func (r Result[T, E]) IsErr() bool { return r.failed }

// Tag returns ResultOk or ResultErr.
func (r Result[T, E]) Tag() uint8 {
	if r.failed {
		return ResultErr
	}
	return ResultOk
}

// Ok returns the value of a success. It panics for a failure.
func (r Result[T, E]) Ok() T {
	if r.failed {
		panic("Ok() called on a failed result: check IsOk() first")
	}
	return r.payload.(T)
}

// Err returns the value of a failure. It panics for a success.
func (r Result[T, E]) Err() E {
	if !r.failed {
		panic("Err() called on a successful result: check IsErr() first")
	}
	return r.payload.(E)
}
