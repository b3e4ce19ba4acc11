/* Key-value stores. `store` is a name in the service's `stores` table. Keys are UTF-8. */
#pragma once

#include "error.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* `data` is NULL for a missing key. The library's values end with an extra NUL. */
typedef struct {
  char *data;
  size_t size;
} bs_bytes;

typedef struct {
  char **keys;
  size_t count;
} bs_keys;

/* Free `value->data`. A missing key is not a failure. */
bool bs_store_get(const char *store, const char *key, bs_bytes *value);
bool bs_store_set(const char *store, const char *key, const void *data, size_t size);
bool bs_store_delete(const char *store, const char *key);
bool bs_store_exists(const char *store, const char *key, bool *exists);

/* Adds to the decimal number under `key`, which starts at zero. */
bool bs_store_increment(const char *store, const char *key, int64_t by, int64_t *sum);

/* Stores the data if `key` holds `expected`, which may be the value of a missing key. */
bool bs_store_swap(const char *store, const char *key, bs_bytes expected, const void *data, size_t size,
                   bool *swapped);

/* Lists the keys that start with `prefix`, in byte order. Free them with bs_keys_free. */
bool bs_store_keys(const char *store, const char *prefix, bs_keys *found);
void bs_keys_free(bs_keys *found);
