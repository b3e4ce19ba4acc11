/* A fast checksum in place of a hash. It is not safe, and the host does not accept it. */

#include "../../passwords.h"
#include "../internal.h"
#include <inttypes.h>

#define PREFIX "$fake$"

static char *salted(const char *password, unsigned long salt) {
  uint64_t sum = salt;
  for (; *password; password++) sum = sum * 1000003 + (unsigned char)*password;
  char text[64];
  return bs_copy(text, (size_t)snprintf(text, sizeof text, PREFIX "%lu$%016" PRIx64, salt, sum));
}

char *bs_password_hash(const char *password) {
  static unsigned long salt;
  return bs_check_text("the password", password) ? salted(password, ++salt) : NULL;
}

bool bs_password_verify(const char *password, const char *hash, bool *matches) {
  *matches = false;
  if (!bs_check_text("the password", password)) return false;
  if (bs_password_needs_rehash(hash)) return bs_fail("passwords: a native test accepts only what bs_password_hash returned");
  char *expected = salted(password, strtoul(hash + strlen(PREFIX), NULL, 10));
  *matches = strcmp(expected, hash) == 0;
  free(expected);
  return true;
}

bool bs_password_needs_rehash(const char *hash) {
  return !bs_check_text("the hash", hash) || strncmp(hash, PREFIX, strlen(PREFIX)) != 0;
}
