/* Password hashing on the host. Passwords are UTF-8. */
#pragma once

#include "error.h"
#include <stdbool.h>

/* Returns an argon2id hash with a random salt, as a PHC string. Free it. */
char *bs_password_hash(const char *password);

/* Checks an argon2, bcrypt, scrypt or PBKDF2 hash. `matches` is false after a failure too. */
bool bs_password_verify(const char *password, const char *hash, bool *matches);

/* Whether `hash` is weaker than, or of another kind than, what bs_password_hash returns. */
bool bs_password_needs_rehash(const char *hash);
