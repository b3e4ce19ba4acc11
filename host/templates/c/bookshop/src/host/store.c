/* Stores, through wasi:keyvalue. Each operation opens its store and closes it again. */

#include "host.h"

#define STORE(name) wasi_keyvalue_0_2_0_draft2_store_##name
#define ATOMICS(name) wasi_keyvalue_0_2_0_draft2_atomics_##name
#define BYTES(data, size) (&(bindings_list_u8_t){(uint8_t *)(data), size})

typedef struct {
  const char *name;
  STORE(own_bucket_t) owned;
  STORE(borrow_bucket_t) bucket;
  STORE(error_t) error;
} session;

static bool fail(session *it) {
  if (it->error.tag == WASI_KEYVALUE_0_2_0_DRAFT2_STORE_ERROR_OTHER)
    bs_fail("store %s: %.*s", it->name, SPAN(it->error.val.other));
  else
    bs_fail("store %s: no such store: add its name to `stores` in the service's section", it->name);
  STORE(error_free)(&it->error);
  return false;
}

static bool begin(session *it, const char *store, const char *key) {
  it->name = store;
  if (!bs_check_text("the store's name", store) || !bs_check_text("the key", key)) return false;
  if (!STORE(open)(TEXT(store), &it->owned, &it->error)) return fail(it);
  it->bucket = STORE(borrow_bucket)(it->owned);
  return true;
}

static bool end(session *it, bool is_ok) {
  STORE(bucket_drop_own)(it->owned);
  return is_ok || fail(it);
}

static bs_bytes value_of(bindings_option_list_u8_t found) {
  return found.is_some ? (bs_bytes){take(found.val.ptr, found.val.len), found.val.len} : (bs_bytes){0};
}

bool bs_store_get(const char *store, const char *key, bs_bytes *value) {
  session it;
  bindings_option_list_u8_t found = {0};
  bool is_ok = begin(&it, store, key) && end(&it, STORE(method_bucket_get)(it.bucket, TEXT(key), &found, &it.error));
  *value = value_of(found);
  return is_ok;
}

bool bs_store_set(const char *store, const char *key, const void *data, size_t size) {
  session it;
  return begin(&it, store, key) && end(&it, STORE(method_bucket_set)(it.bucket, TEXT(key), BYTES(data, size), &it.error));
}

bool bs_store_delete(const char *store, const char *key) {
  session it;
  return begin(&it, store, key) && end(&it, STORE(method_bucket_delete)(it.bucket, TEXT(key), &it.error));
}

bool bs_store_exists(const char *store, const char *key, bool *exists) {
  session it;
  *exists = false;
  return begin(&it, store, key) && end(&it, STORE(method_bucket_exists)(it.bucket, TEXT(key), exists, &it.error));
}

bool bs_store_increment(const char *store, const char *key, int64_t by, int64_t *sum) {
  session it;
  return begin(&it, store, key) && end(&it, ATOMICS(increment)(it.bucket, TEXT(key), by, sum, &it.error));
}

bool bs_store_swap(const char *store, const char *key, bs_bytes expected, const void *data, size_t size,
                   bool *swapped) {
  session it;
  ATOMICS(own_cas_t) attempt;
  *swapped = false;
  if (!begin(&it, store, key)) return false;
  if (!ATOMICS(static_cas_new)(it.bucket, TEXT(key), &attempt, &it.error)) return end(&it, false);
  bindings_option_list_u8_t found = {0};
  bool is_ok = ATOMICS(method_cas_current)(ATOMICS(borrow_cas)(attempt), &found, &it.error);
  bs_bytes current = value_of(found);
  ATOMICS(cas_error_t) error;
  if (!is_ok || !bs_same_value(current, expected)) {
    ATOMICS(cas_drop_own)(attempt);
  } else if (ATOMICS(swap)(attempt, BYTES(data, size), &error)) {
    *swapped = true;
  } else if (error.tag == WASI_KEYVALUE_0_2_0_DRAFT2_ATOMICS_CAS_ERROR_CAS_FAILED) {
    ATOMICS(cas_drop_own)(error.val.cas_failed);
  } else {
    it.error = error.val.store_error;
    is_ok = false;
  }
  free(current.data);
  return end(&it, is_ok);
}

static void free_page(STORE(key_response_t) * page) {
  bindings_list_string_free(&page->keys);
  bindings_option_string_free(&page->cursor);
}

bool bs_store_keys(const char *store, const char *prefix, bs_keys *found) {
  session it;
  *found = (bs_keys){0};
  if (!begin(&it, store, prefix)) return false;
  size_t size = strlen(prefix);
  /* A listing starts after its cursor, so it misses the key that equals the prefix. */
  bool exists = false, is_ok = STORE(method_bucket_exists)(it.bucket, TEXT(prefix), &exists, &it.error);
  if (exists) bs_keys_add(found, prefix, size);
  STORE(key_response_t) page = {.cursor = {true, {size ? (uint8_t *)bs_copy(prefix, size) : NULL, size}}};
  for (bool matches = true; is_ok && matches && page.cursor.is_some;) {
    STORE(key_response_t) next = {0};
    is_ok = STORE(method_bucket_list_keys)(it.bucket, &page.cursor.val, &next, &it.error);
    free_page(&page);
    page = next;
    for (size_t i = 0; matches && i < page.keys.len; i++) {
      bindings_string_t key = page.keys.ptr[i];
      matches = key.len >= size && memcmp(key.ptr, prefix, size) == 0;
      if (matches) bs_keys_add(found, key.ptr, key.len);
    }
  }
  free_page(&page);
  if (!is_ok) bs_keys_free(found);
  return end(&it, is_ok);
}
