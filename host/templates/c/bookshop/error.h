/* The library's functions return false, NULL or -1 when they fail. */
#pragma once

/* Describes the last failure. The text is valid until the next failure. */
const char *bs_error(void);
