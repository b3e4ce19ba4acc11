// Package passwords hashes passwords on the host, where the work does not count towards limits.cpu.
package passwords

import (
	"errors"
	"unicode/utf8"
)

var errNotText = errors.New("passwords: a password or a hash is not valid UTF-8")

// Hash returns an argon2id hash with a random salt, as a PHC string.
func Hash(password string) (string, error) {
	if !utf8.ValidString(password) {
		return "", errNotText
	}
	return hashOf(password)
}

// Verify reports whether password matches an argon2, bcrypt, scrypt or PBKDF2 hash.
// It fails if the hash is malformed or too costly.
func Verify(password, hash string) (bool, error) {
	if !utf8.ValidString(password) || !utf8.ValidString(hash) {
		return false, errNotText
	}
	return verify(password, hash)
}

// NeedsRehash reports whether hash is weaker than, or of another kind than, what Hash returns.
func NeedsRehash(hash string) bool { return !utf8.ValidString(hash) || needsRehash(hash) }
