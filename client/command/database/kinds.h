/* kinds - the databases that `flyrpc add` offers. Their Compose files are in templates/. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_KINDS_H
#define FLY_CLIENT_COMMAND_DATABASE_KINDS_H

#include <stdbool.h>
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
    const char *query;            /* of a database without TLS, with its "?"; may be "" */
    const char *query_variable;   /* a database that has it was created with `query`; or NULL */
    const char *version_variable; /* in which the official image states its version */
    bool needs_dump;              /* another major version cannot read its files */
    /* Scripts for the server's container. The first checks that the second can work, which gives
     * the server the password of its secret. NULL: the server reads the secret at each start. */
    const char *login_script;
    const char *password_script;
    const char *tls_script; /* these two are in templates/, and may be NULL */
    const char *collation_script;
};

/* NULL: there is no such kind. */
const struct database_kind *database_kind_named(const char *name);
/* Calls command_usage if there is no such kind. */
const struct database_kind *database_kind_find(const char *name);
/* A template with another image, unless that is NULL. NULL: the text is not like a template. */
const char *database_kind_file(const char *template, const char *image);
/* The text of templates/upgrade.sh. */
const char *database_upgrade_script(void);
/* Without the query. The text lasts until the process ends. */
char *database_kind_url(const struct database_kind *kind, const char *app, const char *password);

#endif
