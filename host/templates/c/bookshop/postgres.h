/* PostgreSQL. `database` is a name in the service's `postgres` table. */
#pragma once

#include "error.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Types without a case of their own, such as timestamps and JSON, are text. */
typedef struct {
  enum { BS_NULL, BS_BOOLEAN, BS_INTEGER, BS_FLOAT, BS_TEXT, BS_BYTES } type;
  union {
    bool boolean;
    int64_t integer;
    double real;
    const char *text;
    const void *bytes;
  };
  /* The number of bytes, for BS_BYTES. */
  size_t size;
} bs_value;

#define bs_null() ((bs_value){.type = BS_NULL})
#define bs_boolean(value) ((bs_value){.type = BS_BOOLEAN, .boolean = (value)})
#define bs_integer(value) ((bs_value){.type = BS_INTEGER, .integer = (value)})
#define bs_float(value) ((bs_value){.type = BS_FLOAT, .real = (value)})
#define bs_text(value) ((bs_value){.type = BS_TEXT, .text = (value)})
#define bs_blob(data, count) ((bs_value){.type = BS_BYTES, .bytes = (data), .size = (count)})

typedef struct {
  size_t column_count, row_count;
  const char **columns;
  /* Row by row: values[row * column_count + column]. */
  bs_value *values;
  /* How many rows the statement returned or changed. */
  uint64_t affected;
} bs_rows;

/* Runs a statement with the placeholders $1, $2 and so on. `rows` may be NULL; otherwise free it. */
bool bs_query(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows);
void bs_rows_free(bs_rows *rows);

/* The SQLSTATE of the last failure, such as "23505". Empty unless the server refused a statement. */
const char *bs_sqlstate(void);

typedef struct bs_transaction bs_transaction;

bs_transaction *bs_begin(const char *database);
bool bs_query_in(bs_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
                 bs_rows *rows);
/* These end and free the transaction, even if they fail. */
bool bs_commit(bs_transaction *transaction);
bool bs_rollback(bs_transaction *transaction);
