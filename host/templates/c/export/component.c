/* The functions of wit/world.wit: other services call them. A text is its address and its length, here and there; `bookshop-host wit bindings c`
   writes such code for interfaces with types of their own. */

#include "service.h"
#include <stdlib.h>
#include <string.h>

struct text {
  char *at;
  size_t bytes;
};

/* The host asks for memory here when it hands something over. */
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

/* The host has read the answer. */
__attribute__((export_name("cabi_post_{{id}}#greet"))) void component_greeted(struct text *answer) {
  free(answer->at);
}
