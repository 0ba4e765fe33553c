/*
 * provider - the settings of lego's DNS providers, and who may use which. Pure.
 *
 * lego runs on a peer with these variables as its environment. Some providers run a program, read
 * any file whose name a variable gives, or call any URL. A user who is not an admin may therefore
 * use only providers with a fixed API address, and must give exactly their credentials.
 */
#ifndef FLY_NODE_DOMAINS_CORE_PROVIDER_H
#define FLY_NODE_DOMAINS_CORE_PROVIDER_H

#include <stdbool.h>
#include <stddef.h>

enum { PROVIDER_ENV_MAX = 32, PROVIDER_ENV_BYTES = 8 << 10 };

/* Returns NULL, or why the code or the variables (NAME=VALUE) are malformed. */
const char *provider_check_form(const char *code, char *const *env, size_t count);
/* The variables that any user may give to the provider, separated by spaces; NULL: only an admin
 * may use the provider. */
const char *provider_credentials(const char *code);
/* Whether any user may use these well-formed settings. */
bool provider_is_open(const char *code, char *const *env, size_t count);

#endif
