/* Replicated SQLite. `database` is a name in the service's `databases` table. */
#pragma once

/* For bs_value, bs_rows and bs_rows_free. SQLite stores a boolean as the integer 0 or 1. */
#include "postgres.h"

/*
 * Runs one statement with the placeholders ?, or ?1, ?2 and so on. `rows` may be NULL; otherwise free it.
 * Its `affected` counts only changed rows. Use RETURNING to get the ID of a new row.
 */
bool bs_sql(const char *database, const char *statement, const bs_value *parameters, size_t count, bs_rows *rows);

/*
 * The name of SQLite's code for the last failure, such as "SQLITE_CONSTRAINT_UNIQUE", or else empty.
 * After "SQLITE_BUSY" and "SQLITE_ABORT" the transaction has ended without effect, and you can run it again.
 */
const char *bs_sql_code(void);

typedef struct bs_sql_transaction bs_sql_transaction;

/* Takes the write lock, so the transaction never conflicts with another. */
bs_sql_transaction *bs_sql_begin(const char *database);
bool bs_sql_in(bs_sql_transaction *transaction, const char *statement, const bs_value *parameters, size_t count,
               bs_rows *rows);
/* These end and free the transaction, even if they fail. */
bool bs_sql_commit(bs_sql_transaction *transaction);
void bs_sql_rollback(bs_sql_transaction *transaction);
