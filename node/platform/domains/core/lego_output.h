/*
 * lego_output - turns what lego has printed into one line for users. Pure.
 */
#ifndef FLY_NODE_DOMAINS_CORE_LEGO_OUTPUT_H
#define FLY_NODE_DOMAINS_CORE_LEGO_OUTPUT_H

#include <stddef.h>

enum { LEGO_OUTPUT_SIZE = 16 << 10 };

/* Writes the last message of `log` as printable ASCII, without its time and level. The values of
 * `env` (NAME=VALUE) and the queries of URLs are hidden, because providers quote their credentials
 * in errors. */
void lego_last_message(const char *log, char *const *env, size_t env_count, char *out, size_t max);

#endif
