/* Passes each statement to the test's handler. */

#include "../../fake.h"
#include "../internal.h"

struct bs_transaction {
  char *database;
};

static bs_fake_handler *answer;

void bs_fake_postgres(bs_fake_handler *handler) { answer = handler; }

static bs_rows copy_rows(bs_rows from) {
  bs_rows rows = from;
  size_t count = from.column_count * from.row_count;
  rows.columns = bs_resize(NULL, from.column_count * sizeof *rows.columns);
  rows.values = bs_resize(NULL, count * sizeof *rows.values);
  for (size_t i = 0; i < from.column_count; i++) rows.columns[i] = bs_copy(from.columns[i], strlen(from.columns[i]));
  for (size_t i = 0; i < count; i++) {
    bs_value value = from.values[i];
    if (value.type == BS_TEXT) value.text = bs_copy(value.text, strlen(value.text));
    if (value.type == BS_BYTES) value.bytes = bs_copy(value.bytes, value.size);
    rows.values[i] = value;
  }
  return rows;
}

bool bs_query(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows) {
  bs_rows given = {0};
  if (rows) *rows = given;
  if (!answer) return bs_fail("postgres: there is no database in a native test: answer statements with bs_fake_postgres");
  if (!bs_check_statement(statement, parameters, count)) return false;
  const char *refusal = answer(database, statement, parameters, count, &given);
  if (refusal) {
    bs_fail("postgres: the test's handler refused the statement");
    bs_set_sqlstate(refusal, strlen(refusal));
    return false;
  }
  if (rows) *rows = copy_rows(given);
  return true;
}

bs_transaction *bs_begin(const char *database) {
  if (!bs_query(database, "BEGIN", NULL, 0, NULL)) return NULL;
  bs_transaction *transaction = bs_resize(NULL, sizeof *transaction);
  transaction->database = bs_copy(database, strlen(database));
  return transaction;
}

bool bs_query_in(bs_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
                 bs_rows *rows) {
  return bs_query(transaction->database, statement, parameters, count, rows);
}

static bool end(bs_transaction *transaction, const char *statement) {
  bool is_ok = bs_query_in(transaction, statement, NULL, 0, NULL);
  free(transaction->database);
  free(transaction);
  return is_ok;
}

bool bs_commit(bs_transaction *transaction) { return end(transaction, "COMMIT"); }
bool bs_rollback(bs_transaction *transaction) { return end(transaction, "ROLLBACK"); }
