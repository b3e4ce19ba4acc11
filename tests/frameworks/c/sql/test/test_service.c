#include "bookshop/fake.h"
#include <stdio.h>
#include <string.h>

static const char *answer(const char *database, const char *statement, const bs_value *parameters, size_t count,
                          bs_rows *rows) {
  static const char *columns[] = {"title", "price", "is_sold", "cover"};
  static bs_value book[4];
  static bool is_committed;
  (void)database;
  if (count && is_committed) return "SQLITE_CONSTRAINT_UNIQUE";
  if (count) memcpy(book, parameters, sizeof book);
  book[2] = bs_integer(1);
  is_committed |= strcmp(statement, "COMMIT") == 0;
  *rows = (bs_rows){4, 1, columns, book, 0};
  return NULL;
}

int main(void) {
  bs_fake_sql(answer);
  puts(bs_fake_request("GET", "/", NULL, NULL, 0)->body);
}
