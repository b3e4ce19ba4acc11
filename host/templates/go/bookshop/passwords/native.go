//go:build !wasip1

// A fast hash for tests. It is not safe for real passwords, and the host does not accept it.

package passwords

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
)

const prefix = "$fake$"

func salted(password, salt string) string {
	return fmt.Sprintf("%s%s$%x", prefix, salt, sha256.Sum256([]byte(salt+password)))
}

func hashOf(password string) (string, error) { return salted(password, rand.Text()), nil }

func verify(password, hash string) (bool, error) {
	if needsRehash(hash) {
		return false, errors.New("passwords: outside WebAssembly, Verify accepts only what Hash returned")
	}
	salt, _, _ := strings.Cut(hash[len(prefix):], "$")
	return salted(password, salt) == hash, nil
}

func needsRehash(hash string) bool { return !strings.HasPrefix(hash, prefix) }
