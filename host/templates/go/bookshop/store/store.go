// Package store accesses the key-value stores in the service's `stores` table.
//
// Each operation on one key is atomic. Keys are UTF-8 strings.
package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// ErrNotFound means that a key has no value. Test for it with errors.Is.
var ErrNotFound = errors.New("key not found")

// Store is a name in the service's `stores` table, such as Store("sessions").
type Store string

// Default is the store named "default".
const Default Store = "default"

// Item is a key and its value.
type Item struct {
	Key   string
	Value []byte
}

// with opens the store for one operation, and adds the store and the key to its error.
func with[T any](s Store, key string, operation func(bucket) (T, error)) (result T, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("store %s: %.80q: %w", s, key, err)
		}
	}()
	if !utf8.ValidString(key) || !utf8.ValidString(string(s)) {
		return result, errors.New("not valid UTF-8")
	}
	opened, err := open(string(s))
	if err != nil {
		return result, err
	}
	defer opened.close()
	return operation(opened)
}

// Get returns the value of key, which is never nil, or ErrNotFound.
func (s Store) Get(key string) ([]byte, error) {
	return with(s, key, func(b bucket) ([]byte, error) {
		value, err := b.get(key)
		if value == nil && err == nil {
			err = ErrNotFound
		}
		return value, err
	})
}

// Set stores value under key.
func (s Store) Set(key string, value []byte) error {
	_, err := with(s, key, func(b bucket) (any, error) { return nil, b.set(key, value) })
	return err
}

// GetJSON decodes the value of key into target, or returns ErrNotFound.
func (s Store) GetJSON(key string, target any) error {
	value, err := s.Get(key)
	if err != nil {
		return err
	}
	return json.Unmarshal(value, target)
}

// SetJSON stores value under key as JSON.
func (s Store) SetJSON(key string, value any) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return s.Set(key, encoded)
}

// Delete removes key. A missing key is not an error.
func (s Store) Delete(key string) error {
	_, err := with(s, key, func(b bucket) (any, error) { return nil, b.delete(key) })
	return err
}

// Exists reports whether key has a value.
func (s Store) Exists(key string) (bool, error) {
	return with(s, key, func(b bucket) (bool, error) { return b.exists(key) })
}

// Increment adds to the decimal number under key, which starts at zero, and returns the sum.
func (s Store) Increment(key string, by int64) (int64, error) {
	return with(s, key, func(b bucket) (int64, error) { return b.increment(key, by) })
}

// CompareAndSwap stores value if key holds expected, and reports whether it did.
// A nil expected means that the key must be missing.
func (s Store) CompareAndSwap(key string, expected, value []byte) (bool, error) {
	return with(s, key, func(b bucket) (bool, error) { return b.swap(key, expected, value) })
}

// Keys returns the keys that start with prefix, in byte order.
func (s Store) Keys(prefix string) ([]string, error) {
	return with(s, prefix, func(b bucket) ([]string, error) { return keys(b, prefix) })
}

// Items returns the keys that start with prefix and their values, in byte order.
// It is not a snapshot: other requests can write while it reads.
func (s Store) Items(prefix string) ([]Item, error) {
	return with(s, prefix, func(b bucket) ([]Item, error) {
		found, err := keys(b, prefix)
		if err != nil || len(found) == 0 {
			return nil, err
		}
		return b.items(found)
	})
}

func keys(b bucket, prefix string) (found []string, _ error) {
	// A listing starts after its cursor, so it misses the key that equals the prefix.
	if exists, err := b.exists(prefix); err != nil {
		return nil, err
	} else if exists {
		found = append(found, prefix)
	}
	for cursor := prefix; ; {
		page, next, err := b.keysAfter(cursor)
		if err != nil {
			return nil, err
		}
		for _, key := range page {
			if !strings.HasPrefix(key, prefix) {
				return found, nil
			}
			found = append(found, key)
		}
		if next == "" {
			return found, nil
		}
		cursor = next
	}
}

// same is like bytes.Equal, but distinguishes a missing value from an empty one.
func same(a, b []byte) bool { return (a == nil) == (b == nil) && string(a) == string(b) }
