/* Config, metrics and passwords, through the host. */

#include "../../config.h"
#include "../../metrics.h"
#include "../../passwords.h"
#include "host.h"

char *bs_config(const char *key) {
  bindings_option_string_t value;
  wasi_config_store_error_t error;
  /* The host reads all values when it loads the service, so the call itself cannot fail. */
  if (!bs_check_text("the key", key) || !wasi_config_store_get(TEXT(key), &value, &error)) return NULL;
  return value.is_some ? take(value.val.ptr, value.val.len) : NULL;
}

/* Borrows the labels. Returns false if a string is invalid. Free `pairs->ptr` in any case. */
static bool pair_up(const char *name, const char *const *labels, bindings_list_tuple2_string_string_t *pairs) {
  for (; labels && labels[0]; labels += 2) {
    if (!bs_check_text("a label", labels[0]) || !bs_check_text("a label's value", labels[1])) return false;
    pairs->ptr = bs_resize(pairs->ptr, (pairs->len + 1) * sizeof *pairs->ptr);
    pairs->ptr[pairs->len++] = (bindings_tuple2_string_string_t){*TEXT(labels[0]), *TEXT(labels[1])};
  }
  return bs_check_text("the metric's name", name);
}

#define METRIC(function, type, import)                                                         \
  void function(const char *name, type value, const char *const *labels) {                     \
    bindings_list_tuple2_string_string_t pairs = {0};                                          \
    if (pair_up(name, labels, &pairs)) bookshop_platform_telemetry_##import(TEXT(name), value, &pairs); \
    free(pairs.ptr);                                                                           \
  }

METRIC(bs_count, uint64_t, count)
METRIC(bs_gauge_add, int64_t, add)
METRIC(bs_gauge_set, double, set)
METRIC(bs_observe, double, observe)

static bool fail(bindings_string_t error) {
  bs_fail("passwords: %.*s", SPAN(error));
  bindings_string_free(&error);
  return false;
}

char *bs_password_hash(const char *password) {
  bindings_string_t hash, error;
  if (!bs_check_text("the password", password)) return NULL;
  if (!bookshop_platform_passwords_hash(TEXT(password), &hash, &error)) return fail(error), NULL;
  return take(hash.ptr, hash.len);
}

bool bs_password_verify(const char *password, const char *hash, bool *matches) {
  bindings_string_t error;
  *matches = false;
  if (!bs_check_text("the password", password) || !bs_check_text("the hash", hash)) return false;
  return bookshop_platform_passwords_verify(TEXT(password), TEXT(hash), matches, &error) || fail(error);
}

bool bs_password_needs_rehash(const char *hash) {
  return !bs_check_text("the hash", hash) || bookshop_platform_passwords_needs_rehash(TEXT(hash));
}
