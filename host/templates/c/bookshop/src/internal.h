/* Shared by the common code in this directory and its two ports, host/ and native/. */
#pragma once

#include "../http.h"
#include "../postgres.h"
#include "../sql.h"
#include "../store.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Sets bs_error, clears bs_sqlstate, and returns false. */
bool bs_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Also sets bs_sql_code. */
void bs_set_sqlstate(const void *code, size_t size);

/* Like realloc, but aborts when memory runs out. */
void *bs_resize(void *memory, size_t size);
/* Returns a copy with an extra NUL. */
char *bs_copy(const void *data, size_t size);
/* Fails unless `text` is UTF-8. The host traps a component that passes any other string. */
bool bs_check_text(const char *what, const char *text);

bool bs_same_value(bs_bytes a, bs_bytes b);
void bs_keys_add(bs_keys *found, const void *key, size_t size);
bool bs_check_statement(const char *statement, const bs_value *parameters, size_t count);

/* Calls `handle` and ends the response. */
void bs_serve(const char *method, const char *target, const bs_header *headers);
/* Frees a list whose strings were allocated. */
void bs_headers_free(bs_header *headers);
/* Appends a copy to a list, which may be NULL. */
bs_header *bs_headers_add(bs_header *headers, const void *name, size_t name_size, const void *value, size_t value_size);

/* Each port defines these, and bs_read. */
void bs_port_start(int status, const bs_header *headers);
bool bs_port_write(const char *data, size_t size);
