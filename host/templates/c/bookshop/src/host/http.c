/* Serves wasi:http. An instance handles one request at a time, so its streams are globals. */

#include "host.h"

#define HTTP(name) wasi_http_types_##name
#define IO(name) wasi_io_streams_##name

static IO(own_input_stream_t) input;
static bool has_input_failed;
static HTTP(own_response_outparam_t) outparam;
static HTTP(own_outgoing_body_t) output_body;
static IO(own_output_stream_t) output;

/* Releases the error, and returns whether the stream simply ended. */
static bool is_closed(IO(stream_error_t) error) {
  if (error.tag == WASI_IO_STREAMS_STREAM_ERROR_CLOSED) return true;
  wasi_io_error_error_drop_own(error.val.last_operation_failed);
  return false;
}

ptrdiff_t bs_read(const bs_request *request, void *into, size_t size) {
  (void)request;
  bindings_list_u8_t piece = {0};
  IO(stream_error_t) error;
  while (size && !piece.len && !has_input_failed) {
    if (IO(method_input_stream_blocking_read)(IO(borrow_input_stream)(input), size, &piece, &error)) continue;
    if (is_closed(error)) return 0;
    has_input_failed = true;
  }
  if (has_input_failed) return bs_fail("the request body is incomplete"), -1;
  if (piece.len) {
    memcpy(into, piece.ptr, piece.len);
    free(piece.ptr);
  }
  return (ptrdiff_t)piece.len;
}

void bs_port_start(int status, const bs_header *headers) {
  HTTP(own_fields_t) fields = HTTP(constructor_fields)();
  for (; headers && headers->name; headers++) {
    HTTP(field_value_t) value = {(uint8_t *)headers->value, strlen(headers->value)};
    /* This fails only for the headers that the host manages, such as Connection. */
    HTTP(header_error_t) ignored;
    HTTP(method_fields_append)(HTTP(borrow_fields)(fields), TEXT(headers->name), &value, &ignored);
  }
  HTTP(own_outgoing_response_t) response = HTTP(constructor_outgoing_response)(fields);
  HTTP(method_outgoing_response_set_status_code)(HTTP(borrow_outgoing_response)(response), (uint16_t)status);
  HTTP(method_outgoing_response_body)(HTTP(borrow_outgoing_response)(response), &output_body);
  HTTP(method_outgoing_body_write)(HTTP(borrow_outgoing_body)(output_body), &output);
  HTTP(static_response_outparam_set)(outparam, &(HTTP(result_own_outgoing_response_error_code_t)){.val.ok = response});
}

bool bs_port_write(const char *data, size_t size) {
  IO(borrow_output_stream_t) stream = IO(borrow_output_stream)(output);
  IO(stream_error_t) error;
  uint64_t room;
  while (size) {
    if (!IO(method_output_stream_check_write)(stream, &room, &error)) break;
    bindings_list_u8_t piece = {(uint8_t *)data, room < size ? (size_t)room : size};
    if (piece.len && !IO(method_output_stream_write)(stream, &piece, &error)) break;
    if (!IO(method_output_stream_blocking_flush)(stream, &error)) break;
    data += piece.len;
    size -= piece.len;
  }
  if (!size) return true;
  is_closed(error);
  return bs_fail("the client has gone, or the body exceeds its Content-Length");
}

static bs_header *headers_of(HTTP(borrow_incoming_request_t) request) {
  HTTP(own_fields_t) fields = HTTP(method_incoming_request_headers)(request);
  HTTP(list_tuple2_field_name_field_value_t) entries;
  HTTP(method_fields_entries)(HTTP(borrow_fields)(fields), &entries);
  HTTP(fields_drop_own)(fields);
  bs_header *headers = bs_resize(NULL, (entries.len + 1) * sizeof *headers);
  for (size_t i = 0; i < entries.len; i++) {
    headers[i].name = take(entries.ptr[i].f0.ptr, entries.ptr[i].f0.len);
    headers[i].value = take(entries.ptr[i].f1.ptr, entries.ptr[i].f1.len);
  }
  headers[entries.len] = (bs_header){0};
  if (entries.len) free(entries.ptr);
  return headers;
}

void exports_wasi_http_incoming_handler_handle(HTTP(own_incoming_request_t) owned, HTTP(own_response_outparam_t) out) {
  static const char *const methods[] = {"GET", "HEAD", "POST", "PUT", "DELETE", "CONNECT", "OPTIONS", "TRACE", "PATCH"};
  /* A component never exits, so nothing else would flush the log. */
  setvbuf(stdout, NULL, _IOLBF, 0);
  HTTP(borrow_incoming_request_t) request = HTTP(borrow_incoming_request)(owned);
  HTTP(method_t) method;
  HTTP(method_incoming_request_method)(request, &method);
  char *other = method.tag == WASI_HTTP_TYPES_METHOD_OTHER ? take(method.val.other.ptr, method.val.other.len) : NULL;
  bindings_string_t path;
  char *target = HTTP(method_incoming_request_path_with_query)(request, &path) ? take(path.ptr, path.len) : bs_copy("/", 1);
  bs_header *headers = headers_of(request);
  HTTP(own_incoming_body_t) input_body;
  HTTP(method_incoming_request_consume)(request, &input_body);
  HTTP(method_incoming_body_stream)(HTTP(borrow_incoming_body)(input_body), &input);
  has_input_failed = false;
  outparam = out;

  bs_serve(other ? other : methods[method.tag], target, headers);

  fflush(stdout);
  IO(output_stream_drop_own)(output);
  HTTP(error_code_t) error;
  if (!HTTP(static_outgoing_body_finish)(output_body, NULL, &error)) HTTP(error_code_free)(&error);
  IO(input_stream_drop_own)(input);
  HTTP(incoming_body_drop_own)(input_body);
  HTTP(incoming_request_drop_own)(owned);
  bs_headers_free(headers);
  free(target);
  free(other);
}
