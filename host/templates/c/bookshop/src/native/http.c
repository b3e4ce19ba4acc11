/* Runs the handler on a request in memory. */

#include "../../fake.h"
#include "../internal.h"

static const char *input;
static size_t input_size;
static bs_reply reply;

ptrdiff_t bs_read(const bs_request *request, void *into, size_t size) {
  (void)request;
  if (size > input_size) size = input_size;
  if (!size) return 0;
  memcpy(into, input, size);
  input += size;
  input_size -= size;
  return (ptrdiff_t)size;
}

void bs_port_start(int status, const bs_header *headers) {
  bs_header *copy = memset(bs_resize(NULL, sizeof *copy), 0, sizeof *copy);
  for (; headers && headers->name; headers++)
    copy = bs_headers_add(copy, headers->name, strlen(headers->name), headers->value, strlen(headers->value));
  reply = (bs_reply){.status = status, .headers = copy, .body = bs_copy("", 0)};
}

bool bs_port_write(const char *data, size_t size) {
  char *body = bs_resize((void *)reply.body, reply.size + size + 1);
  memcpy(body + reply.size, data, size);
  reply.size += size;
  body[reply.size] = 0;
  reply.body = body;
  return true;
}

const bs_reply *bs_fake_request(const char *method, const char *target, const bs_header *headers, const void *body,
                                size_t size) {
  /* The arguments may point into the previous reply, as a cookie does. */
  bs_reply previous = reply;
  input = body;
  input_size = size;
  bs_serve(method, target, headers);
  bs_headers_free((bs_header *)previous.headers);
  free((void *)previous.body);
  return &reply;
}
