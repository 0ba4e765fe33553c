/* kinds - the databases that `flyrpc add` offers. Their Compose files are in templates/. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_KINDS_H
#define FLY_CLIENT_COMMAND_DATABASE_KINDS_H

#include <stdint.h>

enum { DATABASE_SECRETS_MAX = 2 };

/* Each template calls its volume "data". */
#define DATABASE_VOLUME_SUFFIX "_data"

struct database_kind {
    const char *name; /* also of the template's only service */
    const char *template;
    /* Each gets a generated password, and the URL has the first. Unused ones are NULL. */
    const char *secrets[DATABASE_SECRETS_MAX];
    const char *variable; /* in which an app gets the URL */
    const char *scheme;
    const char *user;
    uint32_t port;
    const char *path;
};

/* Calls command_usage if there is no such kind. */
const struct database_kind *database_kind_find(const char *name);
/* The text lasts until the process ends. */
char *database_kind_url(const struct database_kind *kind, const char *app, const char *password);

#endif
