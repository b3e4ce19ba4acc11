#include "../service.h"
#include <stdlib.h>
#include <string.h>

int main(void) {
  char *text = NULL;
  size_t bytes = 0;
  FILE *out = open_memstream(&text, &bytes);
  greet("Ann", out);
  fclose(out);
  int failed = strcmp(text, "Hello, Ann!") != 0;
  puts(failed ? text : "passed");
  free(text);
  return failed;
}
