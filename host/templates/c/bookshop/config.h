/* The values and secrets in the service's `config` table. */
#pragma once

/* Returns the value of `key`, or NULL if the service has none. Free it. */
char *bs_config(const char *key);
