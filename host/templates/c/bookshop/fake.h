/* Controls the in-memory host of `sh bookshop/build.sh test`. It is not part of the component. */
#pragma once

#include "http.h"
#include "metrics.h"
#include "postgres.h"
#include "sql.h"

typedef struct {
  int status;
  const bs_header *headers;
  /* Ends with an extra NUL. */
  const char *body;
  size_t size;
} bs_reply;

/*
 * Calls `handle`. `target` is a path with an optional query. `headers` is NULL, or ends with a header
 * whose name is NULL. The reply is valid until the next request.
 */
const bs_reply *bs_fake_request(const char *method, const char *target, const bs_header *headers, const void *body,
                                size_t size);

/* Empties the config, the stores and the metrics, and removes the SQL handlers. */
void bs_fake_reset(void);

void bs_fake_config(const char *key, const char *value);

/* Returns the value of a counter or a gauge, or the sum of a histogram. Give the labels in the same order. */
double bs_fake_metric(const char *name, const char *const *labels);

/*
 * Answers every statement, including BEGIN, COMMIT and ROLLBACK. It returns NULL, or an SQLSTATE to
 * refuse the statement. The library copies `rows`, so point it to static data.
 */
typedef const char *bs_fake_handler(const char *database, const char *statement, const bs_value *parameters,
                                    size_t count, bs_rows *rows);
void bs_fake_postgres(bs_fake_handler *handler);
/* For sql.h. The handler refuses a statement with a name such as "SQLITE_CONSTRAINT_UNIQUE". */
void bs_fake_sql(bs_fake_handler *handler);
