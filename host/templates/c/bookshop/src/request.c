/* Header lists, queries and request bodies. */

#include "internal.h"
#include <ctype.h>
#include <strings.h>

const char *bs_find_header(const bs_header *headers, const char *name) {
  for (; headers && headers->name; headers++)
    if (strcasecmp(headers->name, name) == 0) return headers->value;
  return NULL;
}

bs_header *bs_headers_add(bs_header *headers, const void *name, size_t name_size, const void *value, size_t value_size) {
  size_t count = 0;
  while (headers && headers[count].name) count++;
  headers = bs_resize(headers, (count + 2) * sizeof *headers);
  headers[count] = (bs_header){bs_copy(name, name_size), bs_copy(value, value_size)};
  headers[count + 1] = (bs_header){0};
  return headers;
}

void bs_headers_free(bs_header *headers) {
  for (bs_header *header = headers; header && header->name; header++) {
    free((void *)header->name);
    free((void *)header->value);
  }
  free(headers);
}

static char *decode(const char *text, size_t size, bool is_form) {
  char *decoded = bs_copy(text, size), *to = decoded;
  for (const char *from = decoded; *from; from++) {
    bool is_escape = *from == '%' && isxdigit((unsigned char)from[1]) && isxdigit((unsigned char)from[2]);
    /* A decoded NUL would hide the rest of the string. */
    char byte = is_escape ? (char)strtol((char[]){from[1], from[2], 0}, NULL, 16) : 0;
    *to++ = byte ? byte : is_form && *from == '+' ? ' ' : *from;
    if (byte) from += 2;
  }
  *to = 0;
  return decoded;
}

char *bs_decode(const char *text) { return decode(text, strlen(text), false); }

char *bs_find_parameter(const char *query, const char *name) {
  while (*query) {
    size_t pair_size = strcspn(query, "&"), name_size = strcspn(query, "=&");
    char *found = decode(query, name_size, true);
    bool matches = strcmp(found, name) == 0;
    free(found);
    size_t skipped = name_size + (name_size < pair_size);
    if (matches) return decode(query + skipped, pair_size - skipped, true);
    query += pair_size + (query[pair_size] == '&');
  }
  return NULL;
}

char *bs_read_all(const bs_request *request, size_t size_max, size_t *size) {
  size_t used = 0, capacity = 4096;
  char *body = bs_resize(NULL, capacity);
  ptrdiff_t count = 0;
  while (used <= size_max && (count = bs_read(request, body + used, capacity - used)) > 0) {
    used += (size_t)count;
    if (used == capacity) body = bs_resize(body, capacity *= 2);
  }
  if (used > size_max) bs_fail("the request body exceeds %zu bytes", size_max);
  if (used > size_max || count < 0) {
    free(body);
    return NULL;
  }
  body[used] = 0;
  if (size) *size = used;
  return body;
}
