/*
 * name - the names of domains: their canonical form, and how two of them relate. Pure.
 *
 * A canonical name has only a to z, digits, hyphens and dots, after an optional "*.". It is
 * therefore safe in HAProxy's files and commands, in file names and in lego's arguments.
 */
#ifndef FLY_NODE_DOMAINS_CORE_NAME_H
#define FLY_NODE_DOMAINS_CORE_NAME_H

#include <stdbool.h>

enum { DOMAIN_NAME_SIZE = 254 };

/* Lowers the case and drops one trailing dot. Returns NULL, or why the text is not a domain. */
const char *domain_name_parse(const char *text, char out[static DOMAIN_NAME_SIZE]);
bool domain_name_is_canonical(const char *text);

/* The following functions take canonical names. */
bool domain_is_wildcard(const char *name);
/* The name without "*.". */
const char *domain_base(const char *name);
/* Whether the name is `zone` or lies below it. */
bool domain_is_within(const char *name, const char *zone);
/* Whether the base of one name is, or lies below, the base of the other. */
bool domain_is_related(const char *a, const char *b);
/* Whether the name is within `zone`, where edges serve all apps, but not within APP.ZONE. */
bool domain_intrudes(const char *name, const char *app, const char *zone);

#endif
