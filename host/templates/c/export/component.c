/*
 * Exports the functions of wit/world.wit to other services. Strings are passed in both directions
 * as a pointer and a length. For interfaces that define types, generate this code with
 * `bookshop-host wit bindings c`.
 */

#include "service.h"
#include <stdlib.h>
#include <string.h>

struct text {
  char *at;
  size_t bytes;
};

/* The host calls this to allocate memory for the values that it passes in. */
__attribute__((export_name("cabi_realloc"))) void *cabi_realloc(void *old, size_t old_bytes, size_t align,
                                                                size_t bytes) {
  (void)old_bytes, (void)align;
  return realloc(old, bytes);
}

__attribute__((export_name("{{id}}#greet"))) struct text *component_greet(char *at, size_t bytes) {
  static struct text answer;
  char *name = strndup(at, bytes);
  free(at);
  FILE *out = open_memstream(&answer.at, &answer.bytes);
  greet(name, out);
  fclose(out);
  free(name);
  return &answer;
}

/* Called after the host has read the result. */
__attribute__((export_name("cabi_post_{{id}}#greet"))) void component_greeted(struct text *answer) {
  free(answer->at);
}
