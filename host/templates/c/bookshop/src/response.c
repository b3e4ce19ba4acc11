/* Buffers the start of a response, and passes the rest to the port. */

#include "internal.h"
#include <ctype.h>
#include <stdarg.h>
#include <strings.h>

enum { BUFFER_BYTES = 16 << 10 };

struct bs_response {
  int status;
  bs_header *headers;
  bool is_head, is_started;
  size_t used;
  char buffer[BUFFER_BYTES];
};

static bool check_open(const bs_response *response) {
  return !response->is_started || bs_fail("the response has started: set the status and the headers first");
}

static bool check_header(const char *name, const char *value) {
  if (!*name) return bs_fail("a header's name is empty");
  for (const char *at = name; *at; at++)
    if (!isalnum((unsigned char)*at) && !strchr("!#$%&'*+-.^_`|~", *at)) return bs_fail("invalid header name: %s", name);
  for (const char *at = value; *at; at++)
    if (iscntrl((unsigned char)*at) && *at != '\t') return bs_fail("the header %s has a control character", name);
  return true;
}

bool bs_set_status(bs_response *response, int status) {
  if (status < 200 || status > 599) return bs_fail("the status %d is not between 200 and 599", status);
  if (!check_open(response)) return false;
  response->status = status;
  return true;
}

bool bs_add_header(bs_response *response, const char *name, const char *value) {
  if (!check_open(response) || !check_header(name, value)) return false;
  response->headers = bs_headers_add(response->headers, name, strlen(name), value, strlen(value));
  return true;
}

bool bs_set_header(bs_response *response, const char *name, const char *value) {
  if (!bs_add_header(response, name, value)) return false;
  bs_header *kept = response->headers;
  for (bs_header *header = kept; header->name; header++) {
    if (header[1].name && strcasecmp(header->name, name) == 0) {
      free((void *)header->name);
      free((void *)header->value);
    } else {
      *kept++ = *header;
    }
  }
  *kept = (bs_header){0};
  return true;
}

static bool allows_body(const bs_response *response) { return response->status != 204 && response->status != 304; }

static bool send(bs_response *response, const char *data, size_t size) {
  return response->is_head || !allows_body(response) || bs_port_write(data, size);
}

bool bs_flush(bs_response *response) {
  if (!response->is_started) bs_port_start(response->status, response->headers);
  response->is_started = true;
  size_t used = response->used;
  response->used = 0;
  return send(response, response->buffer, used);
}

bool bs_write(bs_response *response, const void *data, size_t size) {
  if (size > BUFFER_BYTES - response->used) return bs_flush(response) && send(response, data, size);
  if (size) memcpy(response->buffer + response->used, data, size);
  response->used += size;
  return true;
}

bool bs_printf(bs_response *response, const char *format, ...) {
  va_list arguments;
  va_start(arguments, format);
  int size = vsnprintf(NULL, 0, format, arguments);
  va_end(arguments);
  if (size < 0) return bs_fail("cannot format \"%s\"", format);
  char *text = bs_resize(NULL, (size_t)size + 1);
  va_start(arguments, format);
  vsnprintf(text, (size_t)size + 1, format, arguments);
  va_end(arguments);
  bool is_written = bs_write(response, text, (size_t)size);
  free(text);
  return is_written;
}

void bs_serve(const char *method, const char *target, const bs_header *headers) {
  static const bs_header none[1];
  size_t path_size = strcspn(target, "?");
  char *path = bs_copy(target, path_size);
  bs_request request = {method, path, target + path_size + (target[path_size] == '?'), headers ? headers : none};
  bs_response response = {.status = 200, .is_head = strcmp(method, "HEAD") == 0};
  handle(&request, &response);

  bool is_length_known = !response.is_started && allows_body(&response) && (response.used || !response.is_head);
  if (is_length_known && !bs_find_header(response.headers, "Content-Length")) {
    char length[24];
    snprintf(length, sizeof length, "%zu", response.used);
    bs_add_header(&response, "Content-Length", length);
  }
  bs_flush(&response);
  bs_headers_free(response.headers);
  free(path);
}
