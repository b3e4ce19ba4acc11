/* Passes each statement of postgres.h and sql.h to the test's handler. */

#include "../../fake.h"
#include "../internal.h"

typedef struct {
  const char *name;
  bs_fake_handler *answer;
} engine;

static engine postgres = {"postgres", NULL}, sql = {"sql", NULL};

/* A bs_sql_transaction pointer also refers to one of these. */
struct bs_transaction {
  const engine *kind;
  char *database;
};

void bs_fake_postgres(bs_fake_handler *handler) { postgres.answer = handler; }
void bs_fake_sql(bs_fake_handler *handler) { sql.answer = handler; }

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

static bool run(const engine *kind, const char *database, const char *statement, const bs_value *parameters,
                size_t count, bs_rows *rows) {
  bs_rows given = {0};
  if (rows) *rows = given;
  if (!kind->answer)
    return bs_fail("%s: there is no database in a native test: answer statements with bs_fake_%s", kind->name,
                   kind->name);
  if (!bs_check_statement(statement, parameters, count)) return false;
  const char *refusal = kind->answer(database, statement, parameters, count, &given);
  if (refusal) {
    bs_fail("%s: the test's handler refused the statement", kind->name);
    bs_set_sqlstate(refusal, strlen(refusal));
    return false;
  }
  if (rows) *rows = copy_rows(given);
  return true;
}

static bs_transaction *begin(const engine *kind, const char *database) {
  if (!run(kind, database, "BEGIN", NULL, 0, NULL)) return NULL;
  bs_transaction *transaction = bs_resize(NULL, sizeof *transaction);
  *transaction = (bs_transaction){kind, bs_copy(database, strlen(database))};
  return transaction;
}

static bool end(bs_transaction *transaction, const char *statement) {
  bool is_ok = bs_query_in(transaction, statement, NULL, 0, NULL);
  free(transaction->database);
  free(transaction);
  return is_ok;
}

bool bs_query(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows) {
  return run(&postgres, database, statement, parameters, count, rows);
}

bool bs_query_in(bs_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
                 bs_rows *rows) {
  return run(transaction->kind, transaction->database, statement, parameters, count, rows);
}

bs_transaction *bs_begin(const char *database) { return begin(&postgres, database); }
bool bs_commit(bs_transaction *transaction) { return end(transaction, "COMMIT"); }
bool bs_rollback(bs_transaction *transaction) { return end(transaction, "ROLLBACK"); }

bool bs_sql(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows) {
  return run(&sql, database, statement, parameters, count, rows);
}

bool bs_sql_in(bs_sql_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
               bs_rows *rows) {
  return bs_query_in((bs_transaction *)transaction, statement, parameters, count, rows);
}

bs_sql_transaction *bs_sql_begin(const char *database) { return (bs_sql_transaction *)begin(&sql, database); }
bool bs_sql_commit(bs_sql_transaction *transaction) { return bs_commit((bs_transaction *)transaction); }
void bs_sql_rollback(bs_sql_transaction *transaction) { bs_rollback((bs_transaction *)transaction); }
