/* Stores, config and metrics in memory. All three are tables in one list, sorted by key. */

#include "../../config.h"
#include "../../fake.h"
#include "../internal.h"
#include <errno.h>
#include <inttypes.h>

/* The host's limits, so that a test meets them too. */
enum { KEY_BYTES_MAX = 3000, VALUE_BYTES_MAX = 1000000 };

/* No store can have these names, because they are not UTF-8. */
static const char CONFIG[] = "\377config", METRICS[] = "\377metrics";

typedef struct entry {
  struct entry *next;
  char *table, *key;
  bs_bytes value;
} entry;

static entry *entries;

static bs_bytes find(const char *table, const char *key) {
  for (entry *it = entries; it; it = it->next)
    if (strcmp(it->table, table) == 0 && strcmp(it->key, key) == 0) return it->value;
  return (bs_bytes){0};
}

static void unlink_entry(entry **link) {
  entry *it = *link;
  *link = it->next;
  free(it->table), free(it->key), free(it->value.data), free(it);
}

static void erase(const char *table, const char *key) {
  entry **link = &entries;
  while (*link && (strcmp((*link)->table, table) != 0 || strcmp((*link)->key, key) != 0)) link = &(*link)->next;
  if (*link) unlink_entry(link);
}

static void put(const char *table, const char *key, const void *data, size_t size) {
  erase(table, key);
  entry **link = &entries, *it = bs_resize(NULL, sizeof *it);
  while (*link && strcmp((*link)->key, key) < 0) link = &(*link)->next;
  *it = (entry){*link, bs_copy(table, strlen(table)), bs_copy(key, strlen(key)), {bs_copy(data, size), size}};
  *link = it;
}

void bs_fake_reset(void) {
  while (entries) unlink_entry(&entries);
  bs_fake_postgres(NULL);
  bs_fake_sql(NULL);
}

void bs_fake_config(const char *key, const char *value) { put(CONFIG, key, value, strlen(value)); }

char *bs_config(const char *key) {
  bs_bytes value = find(CONFIG, key);
  return value.data ? bs_copy(value.data, value.size) : NULL;
}

/* Multiplies a series by `kept`, adds `added`, and returns the result. */
static double update(const char *name, const char *const *labels, double kept, double added) {
  char *series = NULL;
  size_t size;
  FILE *text = open_memstream(&series, &size);
  fputs(name, text);
  for (; labels && *labels; labels++) fprintf(text, "\n%s", *labels);
  fclose(text);
  bs_bytes before = find(METRICS, series);
  double value = 0;
  if (before.data) memcpy(&value, before.data, sizeof value);
  value = value * kept + added;
  put(METRICS, series, &value, sizeof value);
  free(series);
  return value;
}

double bs_fake_metric(const char *name, const char *const *labels) { return update(name, labels, 1, 0); }
void bs_count(const char *name, uint64_t by, const char *const *labels) { update(name, labels, 1, (double)by); }
void bs_gauge_add(const char *name, int64_t by, const char *const *labels) { update(name, labels, 1, (double)by); }
void bs_gauge_set(const char *name, double value, const char *const *labels) { update(name, labels, 0, value); }
void bs_observe(const char *name, double value, const char *const *labels) { update(name, labels, 1, value); }

static bool check(const char *store, const char *key) {
  if (!bs_check_text("the store's name", store) || !bs_check_text("the key", key)) return false;
  return strlen(key) <= KEY_BYTES_MAX || bs_fail("store %s: a key can have %d bytes", store, KEY_BYTES_MAX);
}

bool bs_store_get(const char *store, const char *key, bs_bytes *value) {
  *value = (bs_bytes){0};
  if (!check(store, key)) return false;
  *value = find(store, key);
  if (value->data) value->data = bs_copy(value->data, value->size);
  return true;
}

bool bs_store_set(const char *store, const char *key, const void *data, size_t size) {
  if (!check(store, key)) return false;
  if (size > VALUE_BYTES_MAX) return bs_fail("store %s: a value can have %d bytes", store, VALUE_BYTES_MAX);
  put(store, key, data, size);
  return true;
}

bool bs_store_delete(const char *store, const char *key) {
  if (!check(store, key)) return false;
  erase(store, key);
  return true;
}

bool bs_store_exists(const char *store, const char *key, bool *exists) {
  bool is_ok = check(store, key);
  *exists = is_ok && find(store, key).data;
  return is_ok;
}

bool bs_store_increment(const char *store, const char *key, int64_t by, int64_t *sum) {
  if (!check(store, key)) return false;
  bs_bytes value = find(store, key);
  char *end = NULL, digits[24];
  errno = 0;
  int64_t before = value.data ? strtoll(value.data, &end, 10) : 0;
  bool is_number = !value.data || (value.size && end == value.data + value.size && !errno);
  if (!is_number || __builtin_add_overflow(before, by, sum))
    return bs_fail("store %s: the value or the sum is not a 64-bit decimal number", store);
  return bs_store_set(store, key, digits, (size_t)snprintf(digits, sizeof digits, "%" PRId64, *sum));
}

bool bs_store_swap(const char *store, const char *key, bs_bytes expected, const void *data, size_t size,
                   bool *swapped) {
  *swapped = false;
  if (!check(store, key)) return false;
  if (!bs_same_value(find(store, key), expected)) return true;
  return *swapped = bs_store_set(store, key, data, size);
}

bool bs_store_keys(const char *store, const char *prefix, bs_keys *found) {
  *found = (bs_keys){0};
  if (!check(store, prefix)) return false;
  for (entry *it = entries; it; it = it->next)
    if (strcmp(it->table, store) == 0 && strncmp(it->key, prefix, strlen(prefix)) == 0)
      bs_keys_add(found, it->key, strlen(it->key));
  return true;
}
