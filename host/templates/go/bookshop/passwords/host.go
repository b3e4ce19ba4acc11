//go:build wasip1

package passwords

import (
	"errors"

	host "{{module}}/bookshop/generated/bookshop_platform_passwords"
	wit "{{module}}/bookshop/generated/wit/types"
)

func hashOf(password string) (string, error)     { return unwrap(host.Hash(password)) }
func verify(password, hash string) (bool, error) { return unwrap(host.Verify(password, hash)) }
func needsRehash(hash string) bool               { return host.NeedsRehash(hash) }

func unwrap[T any](result wit.Result[T, string]) (value T, _ error) {
	if result.IsErr() {
		return value, errors.New("passwords: " + result.Err())
	}
	return result.Ok(), nil
}
