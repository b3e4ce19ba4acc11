/* The service's logic. Edit it here; test/test_service.c tests it without WebAssembly. */

#include "service.h"

void greet(const char *name, FILE *text) {
  fprintf(text, "Hello, %s!", name);
}
