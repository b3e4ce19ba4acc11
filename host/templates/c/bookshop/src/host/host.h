/* Conversions between C strings and the generated bindings. */
#pragma once

#include "../../generated/bindings.h"
#include "../internal.h"

/* Borrows a C string for one call. */
#define TEXT(text) (&(bindings_string_t){(uint8_t *)(text), strlen(text)})
/* The arguments of `%.*s`. */
#define SPAN(string) (int)(string).len, (const char *)(string).ptr

/* Turns a string or a list of bytes that the host returned into a C string. */
static inline char *take(uint8_t *data, size_t size) {
  /* An empty value is not an allocation. */
  char *text = bs_resize(size ? data : NULL, size + 1);
  text[size] = 0;
  return text;
}
