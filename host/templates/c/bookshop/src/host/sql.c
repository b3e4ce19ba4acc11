/* Replicated SQLite, through bookshop:platform/sql. */

#include "host.h"

#define SQL(name) bookshop_platform_sql_##name
#define CASE(name) BOOKSHOP_PLATFORM_SQL_##name

struct bs_sql_transaction {
  SQL(own_transaction_t) handle;
};

static void report(bindings_string_t message, const char *addition, const bindings_string_t *code) {
  bs_fail("sql: %.*s%s", SPAN(message), addition);
  bs_set_sqlstate(code->ptr, code->len);
}

static bool fail(SQL(error_t) error) {
  switch (error.tag) {
  case CASE(ERROR_NOT_CONFIGURED): report(error.val.not_configured, "", TEXT("")); break;
  case CASE(ERROR_REFUSED): report(error.val.refused.message, "", &error.val.refused.name); break;
  case CASE(ERROR_BUSY): report(error.val.busy, "", TEXT("SQLITE_BUSY")); break;
  case CASE(ERROR_ABORTED): report(error.val.aborted, "", TEXT("SQLITE_ABORT")); break;
  case CASE(ERROR_LIMIT_EXCEEDED): report(error.val.limit_exceeded, "", TEXT("")); break;
  default:
    report(error.val.unavailable.message, error.val.unavailable.maybe_executed ? "; it may have run" : "", TEXT(""));
  }
  SQL(error_free)(&error);
  return false;
}

static SQL(value_t) to_host(bs_value value) {
  switch (value.type) {
  case BS_BOOLEAN: return (SQL(value_t)){CASE(VALUE_INTEGER), {.integer = value.boolean}};
  case BS_INTEGER: return (SQL(value_t)){CASE(VALUE_INTEGER), {.integer = value.integer}};
  case BS_FLOAT: return (SQL(value_t)){CASE(VALUE_REAL), {.real = value.real}};
  case BS_TEXT: return (SQL(value_t)){CASE(VALUE_TEXT), {.text = *TEXT(value.text)}};
  case BS_BYTES: return (SQL(value_t)){CASE(VALUE_BLOB), {.blob = {(uint8_t *)value.bytes, value.size}}};
  default: return (SQL(value_t)){.tag = CASE(VALUE_NULL)};
  }
}

static bs_value from_host(SQL(value_t) value) {
  switch (value.tag) {
  case CASE(VALUE_INTEGER): return bs_integer(value.val.integer);
  case CASE(VALUE_REAL): return bs_float(value.val.real);
  case CASE(VALUE_TEXT): return bs_text(take(value.val.text.ptr, value.val.text.len));
  case CASE(VALUE_BLOB): return bs_blob(take(value.val.blob.ptr, value.val.blob.len), value.val.blob.len);
  default: return bs_null();
  }
}

/* Moves the outcome's memory into the rows, and frees the rest. */
static bs_rows take_rows(SQL(outcome_t) outcome) {
  size_t width = outcome.columns.len, height = outcome.rows.len;
  const char **names = bs_resize(NULL, width * sizeof *names);
  bs_value *values = bs_resize(NULL, width * height * sizeof *values);
  for (size_t i = 0; i < width; i++) {
    names[i] = take(outcome.columns.ptr[i].name.ptr, outcome.columns.ptr[i].name.len);
    bindings_string_free(&outcome.columns.ptr[i].declared_type);
  }
  for (size_t i = 0; i < width * height; i++) values[i] = from_host(outcome.rows.ptr[i / width].ptr[i % width]);
  for (size_t i = 0; i < height; i++) free(outcome.rows.ptr[i].ptr);
  if (height) free(outcome.rows.ptr);
  if (width) free(outcome.columns.ptr);
  return (bs_rows){width, height, names, values, outcome.affected};
}

/* Runs a statement in `transaction`, or else on `database`. */
static bool run(const char *database, bs_sql_transaction *transaction, const char *text, const bs_value *parameters,
                size_t count, bs_rows *rows) {
  bs_rows unused;
  bs_rows *into = rows ? rows : &unused;
  *into = (bs_rows){0};
  if (!bs_check_statement(text, parameters, count)) return false;
  if (!transaction && !bs_check_text("the database or the transaction", database)) return false;
  SQL(statement_t) statement = {*TEXT(text), {bs_resize(NULL, count * sizeof(SQL(value_t))), count}, {NULL, 0}};
  for (size_t i = 0; i < count; i++) statement.parameters.ptr[i] = to_host(parameters[i]);
  SQL(outcome_t) outcome;
  SQL(error_t) error;
  bool is_ok = transaction ? SQL(method_transaction_query)(SQL(borrow_transaction)(transaction->handle), &statement,
                                                           &outcome, &error)
                           : SQL(query)(TEXT(database), &statement, &outcome, &error);
  free(statement.parameters.ptr);
  if (!is_ok) return fail(error);
  *into = take_rows(outcome);
  if (!rows) bs_rows_free(into);
  return true;
}

bool bs_sql(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows) {
  return run(database, NULL, statement, parameters, count, rows);
}

bool bs_sql_in(bs_sql_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
               bs_rows *rows) {
  return run(NULL, transaction, statement, parameters, count, rows);
}

bs_sql_transaction *bs_sql_begin(const char *database) {
  if (!bs_check_text("the database", database)) return NULL;
  bs_sql_transaction *transaction = bs_resize(NULL, sizeof *transaction);
  SQL(error_t) error;
  if (SQL(static_transaction_begin)(TEXT(database), CASE(MODE_IMMEDIATE), &transaction->handle, &error))
    return transaction;
  free(transaction);
  return fail(error), NULL;
}

/* The host rolls back a transaction that is dropped before its commit. */
void bs_sql_rollback(bs_sql_transaction *transaction) {
  SQL(transaction_drop_own)(transaction->handle);
  free(transaction);
}

bool bs_sql_commit(bs_sql_transaction *transaction) {
  SQL(error_t) error;
  bool is_ok = SQL(method_transaction_commit)(SQL(borrow_transaction)(transaction->handle), &error);
  bs_sql_rollback(transaction);
  return is_ok || fail(error);
}
