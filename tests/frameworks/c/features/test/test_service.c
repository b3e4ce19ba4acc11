#include "bookshop/fake.h"
#include "bookshop/generated/bindings.h"
#include <assert.h>
#include <stdio.h>
#include <string.h>

void shop_greeter_greeter_greet(bindings_string_t *name, bindings_string_t *greeting) {
  bindings_string_dup_n(greeting, (const char *)name->ptr, name->len);
}

static const char *answer(const char *database, const char *statement, const bs_value *parameters, size_t count,
                          bs_rows *rows) {
  static const char *columns[] = {"a", "b", "c", "d", "e", "f"};
  static bs_value book[6];
  assert(strcmp(database, "default") == 0);
  if (strncmp(statement, "INSERT", 6) == 0) {
    if (book[0].type != BS_NULL) return "23505";
    memcpy(book, parameters, count * sizeof *book);
    rows->affected = 1;
  }
  if (strncmp(statement, "SELECT", 6) == 0) *rows = (bs_rows){6, 1, columns, book, 1};
  return NULL;
}

static const char *get(const char *target) { return bs_fake_request("GET", target, NULL, NULL, 0)->body; }

int main(void) {
  bs_fake_config("greeting", "Tere");
  bs_fake_postgres(answer);
  puts(get("/library"));
  puts(get("/postgres"));
  puts(get("/greet"));
  assert(bs_fake_metric("checks", BS_LABELS("kind", "library")) == 2);
  bs_fake_reset();
  assert(bs_fake_metric("checks", BS_LABELS("kind", "library")) == 0);
  puts(bs_fake_request("POST", "/whole", NULL, "body", 4)->body);
  const bs_reply *reply = bs_fake_request("PUT", "/headers?title=Emma", (bs_header[]){{"Cookie", "a"}, {0}}, NULL, 0);
  printf("%d %s %s\n", reply->status, bs_find_header(reply->headers, "X-Shelf"), reply->body);
  return 0;
}
