//go:build !wasip1

package store

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"{{module}}/bookshop/internal/memory"
)

// The host's limits, so that a test meets them too.
const (
	keyBytesMax   = 3000
	valueBytesMax = 1_000_000
)

type bucket string

func open(name string) (bucket, error) { return bucket(cmp.Or(name, "default")), nil }

func (b bucket) close() {}

func (b bucket) with(use func(values map[string][]byte)) {
	memory.With(func(state *memory.State) {
		if state.Stores[string(b)] == nil {
			state.Stores[string(b)] = map[string][]byte{}
		}
		use(state.Stores[string(b)])
	})
}

func put(values map[string][]byte, key string, value []byte) error {
	if len(key) > keyBytesMax || len(value) > valueBytesMax {
		return fmt.Errorf("a key can have %d bytes, and a value %d", keyBytesMax, valueBytesMax)
	}
	values[key] = append([]byte{}, value...)
	return nil
}

func (b bucket) get(key string) (value []byte, _ error) {
	b.with(func(values map[string][]byte) { value = bytes.Clone(values[key]) })
	return value, nil
}

func (b bucket) set(key string, value []byte) (err error) {
	b.with(func(values map[string][]byte) { err = put(values, key, value) })
	return err
}

func (b bucket) delete(key string) error {
	b.with(func(values map[string][]byte) { delete(values, key) })
	return nil
}

func (b bucket) exists(key string) (bool, error) {
	value, err := b.get(key)
	return value != nil, err
}

func (b bucket) increment(key string, by int64) (sum int64, err error) {
	b.with(func(values map[string][]byte) {
		var before int64
		if value, ok := values[key]; ok {
			before, err = strconv.ParseInt(string(value), 10, 64)
		}
		if err != nil || (before+by > before) != (by > 0) {
			err = errors.New("the value or the sum is not a 64-bit decimal number")
			return
		}
		sum = before + by
		err = put(values, key, strconv.AppendInt(nil, sum, 10))
	})
	return sum, err
}

func (b bucket) swap(key string, expected, value []byte) (isSwapped bool, err error) {
	b.with(func(values map[string][]byte) {
		if same(values[key], expected) {
			err = put(values, key, value)
			isSwapped = err == nil
		}
	})
	return isSwapped, err
}

func (b bucket) keysAfter(cursor string) (keys []string, next string, _ error) {
	b.with(func(values map[string][]byte) {
		for key := range values {
			if key > cursor {
				keys = append(keys, key)
			}
		}
	})
	slices.Sort(keys)
	return keys, "", nil
}

func (b bucket) items(keys []string) (items []Item, _ error) {
	for _, key := range keys {
		if value, _ := b.get(key); value != nil {
			items = append(items, Item{key, value})
		}
	}
	return items, nil
}
