/*
 * Metrics, which the host serves as bookshop_guest_NAME. `labels` is NULL or BS_LABELS("name",
 * "value", ...). Nothing here fails: invalid data is dropped.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define BS_LABELS(...) ((const char *const[]){__VA_ARGS__, NULL})

void bs_count(const char *name, uint64_t by, const char *const *labels);
void bs_gauge_add(const char *name, int64_t by, const char *const *labels);
void bs_gauge_set(const char *name, double value, const char *const *labels);
/* Records a value in a histogram. */
void bs_observe(const char *name, double value, const char *const *labels);
