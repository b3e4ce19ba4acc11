#include "bookshop/http.h"
#include "bookshop/sql.h"
#include <assert.h>

#define ADD "INSERT INTO books (title, price, is_sold, cover) VALUES (?, ?, ?, ?)"

void handle(const bs_request *request, bs_response *response) {
  (void)request;
  bs_value book[] = {bs_text("Emma"), bs_float(9.5), bs_boolean(true), bs_blob("\0\xff", 2)};
  bs_sql_transaction *undone = bs_sql_begin("default");
  assert(undone && bs_sql_in(undone, ADD, book, 4, NULL));
  bs_sql_rollback(undone);

  bs_sql_transaction *kept = bs_sql_begin("default");
  assert(kept && bs_sql_in(kept, ADD, book, 4, NULL) && bs_sql_commit(kept));
  assert(!bs_sql("default", ADD, book, 4, NULL));

  bs_rows rows;
  assert(bs_sql("default", "SELECT title, price, is_sold, cover FROM books", NULL, 0, &rows) && rows.row_count == 1);
  bs_printf(response, "%s %s=%s %g %d %zu", bs_sql_code(), rows.columns[0], rows.values[0].text, rows.values[1].real,
            (int)rows.values[2].integer, rows.values[3].size);
  bs_rows_free(&rows);
}
