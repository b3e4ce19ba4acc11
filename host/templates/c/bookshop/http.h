/* Requests and responses. The service defines `handle`. */
#pragma once

#include "error.h"
#include <stdbool.h>
#include <stddef.h>

typedef struct {
  const char *name, *value;
} bs_header;

/* Valid until `handle` returns. */
typedef struct {
  const char *method;
  /* Percent-encoded, and including the prefix under which the service is mounted. */
  const char *path;
  /* What follows the `?`, or an empty string. */
  const char *query;
  /* Ends with a header whose name is NULL. */
  const bs_header *headers;
} bs_request;

typedef struct bs_response bs_response;

/* Handles one request. The response ends when this function returns. */
void handle(const bs_request *request, bs_response *response);

/* Returns the first header with this name in any case, or NULL. */
const char *bs_find_header(const bs_header *headers, const char *name);

/* Returns the first decoded value of `name` in a query or a form, or NULL. Free it. */
char *bs_find_parameter(const char *query, const char *name);

/* Returns `text` with its percent escapes decoded, except for %00. Free it. */
char *bs_decode(const char *text);

/* Waits for the next bytes of the body. Returns their number, 0 at the end, or -1. */
ptrdiff_t bs_read(const bs_request *request, void *into, size_t size);

/* Returns the rest of the body and a NUL. Free it. Fails beyond `size_max`. `size` may be NULL. */
char *bs_read_all(const bs_request *request, size_t size_max, size_t *size);

/*
 * The status, 200 by default, and the headers can change until the response starts. It starts at
 * bs_flush, or when the body exceeds 16 KiB. A shorter response gets a Content-Length.
 */
bool bs_set_status(bs_response *response, int status);
/* Replaces all headers with this name. */
bool bs_set_header(bs_response *response, const char *name, const char *value);
/* Adds another header with this name, as for Set-Cookie. */
bool bs_add_header(bs_response *response, const char *name, const char *value);

/* These fail once the client has gone. */
bool bs_write(bs_response *response, const void *data, size_t size);
bool bs_printf(bs_response *response, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool bs_flush(bs_response *response);
