// Written by `bookshop-host wit bindings go`. Do not edit.

package wit_types

// The cases of an Option, as Tag returns them. They are the discriminants of the canonical ABI.
const (
	OptionNone = iota
	OptionSome
)

// Option is WIT's option<T>. Its zero value is None.
type Option[T any] struct {
	content T
	present bool
}

// Some returns an Option that holds content.
func Some[T any](content T) Option[T] { return Option[T]{content: content, present: true} }

// None returns an empty Option.
func None[T any]() (empty Option[T]) { return }

// IsSome reports whether the Option holds a value.
func (o Option[T]) IsSome() bool { return o.present }

// IsNone reports whether the Option is empty.
func (o Option[T]) IsNone() bool { return !o.present }

// Tag returns OptionSome or OptionNone.
func (o Option[T]) Tag() uint8 {
	if o.present {
		return OptionSome
	}
	return OptionNone
}

// Some returns the value. It panics if the Option is empty.
func (o Option[T]) Some() T {
	if !o.present {
		panic("Some() called on an empty option: check IsSome() first")
	}
	return o.content
}

// SomeOr returns the value, or fallback if the Option is empty.
func (o Option[T]) SomeOr(fallback T) T {
	if o.present {
		return o.content
	}
	return fallback
}
