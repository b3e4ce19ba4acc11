/* Errors, memory, and the parts of stores and databases that do not depend on the host. */

#include "internal.h"
#include <stdarg.h>

static char message[512], sqlstate[48];

const char *bs_error(void) { return message; }
const char *bs_sqlstate(void) { return sqlstate; }
const char *bs_sql_code(void) { return sqlstate; }

bool bs_fail(const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  vsnprintf(message, sizeof message, format, arguments);
  va_end(arguments);
  sqlstate[0] = 0;
  return false;
}

void bs_set_sqlstate(const void *code, size_t size) {
  snprintf(sqlstate, sizeof sqlstate, "%.*s", (int)size, (const char *)code);
}

void *bs_resize(void *memory, size_t size) {
  memory = realloc(memory, size ? size : 1);
  if (!memory) {
    fputs("out of memory: raise limits.memory\n", stderr);
    abort();
  }
  return memory;
}

char *bs_copy(const void *data, size_t size) {
  char *copy = bs_resize(NULL, size + 1);
  if (size) memcpy(copy, data, size);
  copy[size] = 0;
  return copy;
}

bool bs_check_text(const char *what, const char *text) {
  static const uint32_t smallest[] = {0, 0x80, 0x800, 0x10000};
  if (!text) return bs_fail("%s is NULL", what);
  for (const unsigned char *at = (const unsigned char *)text; *at;) {
    uint32_t point = *at++;
    if (point < 0x80) continue;
    int length = point >= 0xf0 ? 3 : point >= 0xe0 ? 2 : 1, missing = length;
    bool is_lead = point >= 0xc0 && point < 0xf8;
    for (point &= 0x3f >> length; missing && (*at & 0xc0) == 0x80; missing--) point = point << 6 | (*at++ & 0x3f);
    if (!is_lead || missing || point < smallest[length] || point > 0x10ffff || (point >= 0xd800 && point < 0xe000))
      return bs_fail("%s is not valid UTF-8", what);
  }
  return true;
}

bool bs_same_value(bs_bytes a, bs_bytes b) {
  if (!a.data || !b.data) return a.data == b.data;
  return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

void bs_keys_add(bs_keys *found, const void *key, size_t size) {
  /* The capacity doubles whenever the count is a power of two. */
  if ((found->count & (found->count - 1)) == 0)
    found->keys = bs_resize(found->keys, (found->count ? 2 * found->count : 1) * sizeof(char *));
  found->keys[found->count++] = bs_copy(key, size);
}

void bs_keys_free(bs_keys *found) {
  for (size_t i = 0; i < found->count; i++) free(found->keys[i]);
  free(found->keys);
  *found = (bs_keys){0};
}

bool bs_check_statement(const char *statement, const bs_value *parameters, size_t count) {
  for (size_t i = 0; i < count; i++)
    if (parameters[i].type == BS_TEXT && !bs_check_text("a text parameter", parameters[i].text)) return false;
  return bs_check_text("the statement", statement);
}

void bs_rows_free(bs_rows *rows) {
  for (size_t i = 0; i < rows->column_count; i++) free((void *)rows->columns[i]);
  for (size_t i = 0; i < rows->column_count * rows->row_count; i++)
    if (rows->values[i].type == BS_TEXT || rows->values[i].type == BS_BYTES) free((void *)rows->values[i].bytes);
  free(rows->columns);
  free(rows->values);
  *rows = (bs_rows){0};
}
