#include <stdio.h>

/* Writes a greeting for the given name. */
void greet(const char *name, FILE *text);
