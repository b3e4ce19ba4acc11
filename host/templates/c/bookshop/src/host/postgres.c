/* PostgreSQL, through bookshop:platform/postgres. */

#include "host.h"

#define SQL(name) bookshop_platform_postgres_##name
#define CASE(name) BOOKSHOP_PLATFORM_POSTGRES_##name

struct bs_transaction {
  SQL(own_transaction_t) handle;
};

static bool fail(SQL(error_t) error) {
  switch (error.tag) {
  case CASE(ERROR_NOT_CONFIGURED): bs_fail("postgres: %.*s", SPAN(error.val.not_configured)); break;
  case CASE(ERROR_INVALID): bs_fail("postgres: %.*s", SPAN(error.val.invalid)); break;
  case CASE(ERROR_TOO_LARGE): bs_fail("postgres: %.*s", SPAN(error.val.too_large)); break;
  case CASE(ERROR_REFUSED):
    bs_fail("postgres: %.*s", SPAN(error.val.refused.message));
    bs_set_sqlstate(error.val.refused.code.ptr, error.val.refused.code.len);
    bindings_option_string_free(&error.val.refused.constraint);
    break;
  default:
    bs_fail("postgres: %.*s%s", SPAN(error.val.unavailable.message),
            error.val.unavailable.maybe_executed ? "; the statement may have run" : "");
  }
  SQL(error_free)(&error);
  return false;
}

static SQL(value_t) to_host(bs_value value) {
  switch (value.type) {
  case BS_BOOLEAN: return (SQL(value_t)){CASE(VALUE_BOOLEAN), {.boolean = value.boolean}};
  case BS_INTEGER: return (SQL(value_t)){CASE(VALUE_INTEGER), {.integer = value.integer}};
  case BS_FLOAT: return (SQL(value_t)){CASE(VALUE_FLOAT), {.float_ = value.real}};
  case BS_TEXT: return (SQL(value_t)){CASE(VALUE_TEXT), {.text = *TEXT(value.text)}};
  case BS_BYTES: return (SQL(value_t)){CASE(VALUE_BYTES), {.bytes = {(uint8_t *)value.bytes, value.size}}};
  default: return (SQL(value_t)){.tag = CASE(VALUE_NULL)};
  }
}

static bs_value from_host(SQL(value_t) value) {
  switch (value.tag) {
  case CASE(VALUE_BOOLEAN): return bs_boolean(value.val.boolean);
  case CASE(VALUE_INTEGER): return bs_integer(value.val.integer);
  case CASE(VALUE_FLOAT): return bs_float(value.val.float_);
  case CASE(VALUE_TEXT): return bs_text(take(value.val.text.ptr, value.val.text.len));
  case CASE(VALUE_BYTES): return bs_blob(take(value.val.bytes.ptr, value.val.bytes.len), value.val.bytes.len);
  default: return bs_null();
  }
}

/* Consumes the outcome. Its generated destructor can miss types that other interfaces share. */
static bs_rows take_rows(SQL(outcome_t) outcome) {
  bs_rows rows = {.column_count = outcome.columns.len, .row_count = outcome.rows.len, .affected = outcome.affected};
  rows.columns = bs_resize(NULL, rows.column_count * sizeof *rows.columns);
  rows.values = bs_resize(NULL, rows.column_count * rows.row_count * sizeof *rows.values);
  for (size_t column = 0; column < rows.column_count; column++)
    rows.columns[column] = bs_copy(outcome.columns.ptr[column].ptr, outcome.columns.ptr[column].len);
  bindings_list_string_free(&outcome.columns);
  for (size_t row = 0; row < rows.row_count; row++) {
    for (size_t column = 0; column < rows.column_count; column++)
      rows.values[row * rows.column_count + column] = from_host(outcome.rows.ptr[row].ptr[column]);
    if (rows.column_count) free(outcome.rows.ptr[row].ptr);
  }
  if (rows.row_count) free(outcome.rows.ptr);
  return rows;
}

/* Runs a statement in `transaction`, or else on `database`. */
static bool run(const char *database, bs_transaction *transaction, const char *statement, const bs_value *parameters,
                size_t count, bs_rows *rows) {
  if (rows) *rows = (bs_rows){0};
  if (!transaction && !bs_check_text("the database or the transaction", database)) return false;
  if (!bs_check_statement(statement, parameters, count)) return false;
  SQL(list_value_t) values = {bs_resize(NULL, count * sizeof *values.ptr), count};
  for (size_t i = 0; i < count; i++) values.ptr[i] = to_host(parameters[i]);
  SQL(outcome_t) outcome;
  SQL(error_t) error;
  bool is_ok = transaction ? SQL(method_transaction_query)(SQL(borrow_transaction)(transaction->handle),
                                                           TEXT(statement), &values, &outcome, &error)
                           : SQL(query)(TEXT(database), TEXT(statement), &values, &outcome, &error);
  free(values.ptr);
  if (!is_ok) return fail(error);
  bs_rows result = take_rows(outcome);
  if (rows)
    *rows = result;
  else
    bs_rows_free(&result);
  return true;
}

bool bs_query(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows) {
  return run(database, NULL, statement, parameters, count, rows);
}

bool bs_query_in(bs_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
                 bs_rows *rows) {
  return run(NULL, transaction, statement, parameters, count, rows);
}

bs_transaction *bs_begin(const char *database) {
  bs_transaction begun;
  SQL(error_t) error;
  if (!bs_check_text("the database", database)) return NULL;
  if (!SQL(static_transaction_begin)(TEXT(database), &begun.handle, &error)) return fail(error), NULL;
  return memcpy(bs_resize(NULL, sizeof begun), &begun, sizeof begun);
}

static bool end(bs_transaction *transaction, bool (*how)(SQL(borrow_transaction_t), SQL(error_t) *)) {
  SQL(error_t) error;
  bool is_ok = how(SQL(borrow_transaction)(transaction->handle), &error);
  SQL(transaction_drop_own)(transaction->handle);
  free(transaction);
  return is_ok || fail(error);
}

bool bs_commit(bs_transaction *transaction) { return end(transaction, SQL(method_transaction_commit)); }
bool bs_rollback(bs_transaction *transaction) { return end(transaction, SQL(method_transaction_rollback)); }
