/* Uses the whole library. tests/frameworks/test_c.py calls each route. */

#include "bookshop/config.h"
#include "bookshop/generated/bindings.h"
#include "bookshop/http.h"
#include "bookshop/metrics.h"
#include "bookshop/passwords.h"
#include "bookshop/postgres.h"
#include "bookshop/store.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Prints a check that fails. The same checks run against the host and the fakes. */
#define CHECK(condition) (void)((condition) || bs_printf(response, "line %d: %s\n", __LINE__, bs_error()))

static bool holds(char *text, const char *expected) {
  bool is_same = text && strcmp(text, expected) == 0;
  free(text);
  return is_same;
}

static void library(bs_response *response) {
  static char large[1000001];
  bs_bytes value, missing = {0};
  bs_keys found;
  bool yes;
  int64_t sum;
  CHECK(holds(bs_config("greeting"), "Tere") && !bs_config("absent"));
  for (const char *const *key = (const char *[]){"b", "b/2", "b/", "b/õ", "c", NULL}; *key; key++)
    CHECK(bs_store_set("default", *key, *key + 1, strlen(*key + 1)));
  CHECK(bs_store_keys("default", "b/", &found) && found.count == 3 && strcmp(found.keys[2], "b/õ") == 0);
  bs_keys_free(&found);
  CHECK(bs_store_keys("default", "", &found) && found.count == 5);
  bs_keys_free(&found);
  CHECK(bs_store_get("default", "b/2", &value) && value.size == 2 && holds(value.data, "/2"));
  CHECK(bs_store_get("default", "b", &value) && holds(value.data, ""));
  CHECK(bs_store_delete("default", "c") && bs_store_get("default", "c", &value) && !value.data);
  CHECK(bs_store_exists("default", "b", &yes) && yes && bs_store_exists("default", "c", &yes) && !yes);
  CHECK(bs_store_increment("default", "n", 5, &sum) && bs_store_increment("default", "n", -2, &sum) && sum == 3);
  CHECK(!bs_store_increment("default", "b/2", 1, &sum));
  CHECK(bs_store_swap("default", "b", missing, "x", 1, &yes) && !yes);
  CHECK(bs_store_swap("default", "s", missing, "x", 1, &yes) && yes);
  CHECK(bs_store_swap("default", "s", (bs_bytes){"y", 1}, "z", 1, &yes) && !yes);
  CHECK(bs_store_swap("default", "s", (bs_bytes){"x", 1}, "z", 1, &yes) && yes);
  CHECK(bs_store_set("default", "large", large, 1000000) && !bs_store_set("default", "large", large, 1000001));
  for (const char *const *key = (const char *[]){"\xff", "\x80", "\xc3", "\xc0\xaf", "\xed\xa0\x80", NULL}; *key; key++)
    CHECK(!bs_store_delete("default", *key) && strcmp(bs_error(), "the key is not valid UTF-8") == 0);

  char *hash = bs_password_hash("secret");
  CHECK(bs_password_verify("secret", hash, &yes) && yes && bs_password_verify("guess", hash, &yes) && !yes);
  CHECK(!bs_password_needs_rehash(hash) && !bs_password_verify("secret", "nonsense", &yes));
  free(hash);

  CHECK(!bs_set_header(response, "X-Split", "a\r\nb: c") && !bs_add_header(response, "a b", "c"));
  CHECK(!bs_set_status(response, 99) && bs_flush(response) && !bs_set_status(response, 404));
  CHECK(holds(bs_decode("a+%41%00%4%"), "a+A%00%4%") && holds(bs_find_parameter("ab=1&&a&a=2", "a"), ""));
  bs_count("checks", 2, BS_LABELS("kind", "library"));
  bs_printf(response, "checked");
}

static void database(bs_response *response) {
  const char *insert = "INSERT INTO books VALUES ($1, $2, $3, $4, $5, $6)";
  bs_value book[] = {bs_integer(1), bs_text("Emma"), bs_float(9.5), bs_boolean(true), bs_blob("\0\1", 2), bs_null()};
  bs_rows rows;
  CHECK(bs_query("default", "CREATE TABLE books (a int UNIQUE, b text, c float8, d bool, e bytea, f text)", NULL, 0, NULL));
  bs_transaction *transaction = bs_begin("default");
  CHECK(bs_query_in(transaction, insert, book, 6, &rows) && rows.affected == 1 && bs_commit(transaction));
  bs_rows_free(&rows);
  transaction = bs_begin("default");
  CHECK(bs_query_in(transaction, "DELETE FROM books", NULL, 0, NULL) && bs_rollback(transaction));
  CHECK(!bs_query("default", insert, book, 6, NULL) && strcmp(bs_sqlstate(), "23505") == 0);
  CHECK(bs_query("default", "SELECT * FROM books", NULL, 0, &rows) && rows.row_count == 1 && *rows.columns[5] == 'f');
  bs_value *row = rows.values;
  CHECK(row[3].boolean && row[4].size == 2 && memcmp(row[4].bytes, "\0\1", 2) == 0 && row[5].type == BS_NULL);
  bs_printf(response, "%d %s %g", (int)row[0].integer, row[1].text, row[2].real);
  bs_rows_free(&rows);
}

void handle(const bs_request *request, bs_response *response) {
  const char *path = request->path;
  if (strcmp(path, "/library") == 0) library(response);
  if (strcmp(path, "/postgres") == 0) database(response);
  if (strcmp(path, "/empty") == 0) bs_set_status(response, 204), bs_printf(response, "dropped");
  assert(strcmp(path, "/abort") != 0);
  if (strcmp(path, "/headers") == 0) {
    char *title = bs_find_parameter(request->query, "title");
    printf("looked for %s\n", title);
    bs_set_status(response, 201);
    bs_set_header(response, "X-Shelf", "first");
    bs_add_header(response, "Set-Cookie", "a=1");
    bs_add_header(response, "Set-Cookie", "b=2");
    bs_set_header(response, "x-shelf", SHELF);
    bs_printf(response, "%s %s %s", request->method, title, bs_find_header(request->headers, "COOKIE"));
    free(title);
  }
  if (strcmp(path, "/echo") == 0) {
    char piece[30000];
    for (ptrdiff_t size; (size = bs_read(request, piece, sizeof piece)) > 0;)
      if (!bs_write(response, piece, (size_t)size) || !bs_flush(response)) break;
  }
  if (strcmp(path, "/whole") == 0) {
    size_t size;
    char *body = bs_read_all(request, 1000000, &size);
    body ? bs_write(response, body, size) : bs_printf(response, "%s", bs_error());
    free(body);
  }
  if (strcmp(path, "/pages") == 0) {
    bs_keys found;
    CHECK(bs_store_keys("default", "page/", &found));
    bs_printf(response, "%zu", found.count);
    bs_keys_free(&found);
  }
  if (strcmp(path, "/greet") == 0) {
    bindings_string_t name, greeting;
    bindings_string_set(&name, "Ann");
    shop_greeter_greeter_greet(&name, &greeting);
    bs_write(response, greeting.ptr, greeting.len);
    bindings_string_free(&greeting);
  }
}
