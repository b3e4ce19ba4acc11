//go:build wasip1

package store

import (
	"errors"

	atomics "{{module}}/bookshop/generated/wasi_keyvalue_0_2_0_draft2_atomics"
	batch "{{module}}/bookshop/generated/wasi_keyvalue_0_2_0_draft2_batch"
	host "{{module}}/bookshop/generated/wasi_keyvalue_0_2_0_draft2_store"
	wit "{{module}}/bookshop/generated/wit/types"
)

type bucket struct{ handle *host.Bucket }

func open(name string) (bucket, error) {
	handle, err := unwrap(host.Open(name))
	return bucket{handle}, err
}

func (b bucket) close() { b.handle.Drop() }

func (b bucket) get(key string) ([]byte, error) {
	value, err := unwrap(b.handle.Get(key))
	return orNil(value), err
}

func (b bucket) set(key string, value []byte) error {
	_, err := unwrap(b.handle.Set(key, value))
	return err
}

func (b bucket) delete(key string) error {
	_, err := unwrap(b.handle.Delete(key))
	return err
}

func (b bucket) exists(key string) (bool, error) { return unwrap(b.handle.Exists(key)) }

func (b bucket) increment(key string, by int64) (int64, error) {
	return unwrap(atomics.Increment(b.handle, key, by))
}

func (b bucket) swap(key string, expected, value []byte) (bool, error) {
	attempt, err := unwrap(atomics.CasNew(b.handle, key))
	if err != nil {
		return false, err
	}
	defer attempt.Drop()
	current, err := unwrap(attempt.Current())
	if err != nil || !same(orNil(current), expected) {
		return false, err
	}
	result := atomics.Swap(attempt, value)
	if result.IsOk() {
		return true, nil
	}
	if result.Err().Tag() == atomics.CasErrorStoreError {
		return false, toError(result.Err().StoreError())
	}
	result.Err().CasFailed().Drop()
	return false, nil
}

// keysAfter returns one page, and the cursor of the next page or "".
func (b bucket) keysAfter(cursor string) ([]string, string, error) {
	page, err := unwrap(b.handle.ListKeys(wit.Some(cursor)))
	return page.Keys, page.Cursor.SomeOr(""), err
}

func (b bucket) items(keys []string) (items []Item, _ error) {
	pairs, err := unwrap(batch.GetMany(b.handle, keys))
	for _, pair := range pairs {
		if pair.F1.IsSome() {
			items = append(items, Item{pair.F0, orNil(pair.F1)})
		}
	}
	return items, err
}

// orNil returns nil only for a missing value.
func orNil(value wit.Option[[]byte]) []byte {
	if value.IsSome() && value.Some() == nil {
		return []byte{}
	}
	return value.SomeOr(nil)
}

func unwrap[T any](result wit.Result[T, host.Error]) (value T, _ error) {
	if result.IsErr() {
		return value, toError(result.Err())
	}
	return result.Ok(), nil
}

func toError(err host.Error) error {
	switch err.Tag() {
	case host.ErrorNoSuchStore:
		return errors.New("no such store: add its name to `stores` in the service's section")
	case host.ErrorAccessDenied:
		return errors.New("access denied")
	}
	return errors.New(err.Other())
}
