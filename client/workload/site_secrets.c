#include "client/workload/site_secrets.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/advice.h"
#include "client/lib/output/text.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum { HEAD_SIZE = 32 << 10, NOTES_MAX = 8, SHOWN_SIZE = 200 };

#define NAME_FLAGS (FNM_CASEFOLD | FNM_EXTMATCH)
#define ENV_FILE "has environment variables"
#define PRIVATE_KEY "has a private key"
#define SERVER_CODE "is a copy of server code"
#define CREDENTIALS "has credentials"
#define DATABASE "is a database or its dump"
#define PEM_KEY "PRIVATE KEY-----"

static const struct kind {
    const char *pattern; /* of the file's name, in any case */
    const char *content; /* must be near the start of the file; NULL: the name is enough */
    const char *reason;
} kinds[] = {
    {"*.env", NULL, ENV_FILE},
    {"env.local", NULL, ENV_FILE},
    {"env.dev", NULL, ENV_FILE},
    {"env.development", NULL, ENV_FILE},
    {"env.staging", NULL, ENV_FILE},
    {"env.prod", NULL, ENV_FILE},
    {"env.production", NULL, ENV_FILE},
    {"*.pem", PEM_KEY, PRIVATE_KEY},
    {"*.key", PEM_KEY, PRIVATE_KEY},
    {"*[-_]key", PEM_KEY, PRIVATE_KEY},
    {"id_*", PEM_KEY, PRIVATE_KEY},
    {"*.json", "\"private_key\": \"-----BEGIN", PRIVATE_KEY}, /* a cloud service account */
    {"*.json", "\"private_key\":\"-----BEGIN", PRIVATE_KEY},
    {"*.ppk", "PuTTY-User-Key-File", PRIVATE_KEY},
    {"*.@(p12|pfx|jks|keystore)", NULL, PRIVATE_KEY},
    {"master.key", NULL, PRIVATE_KEY},
    {"?(*[-_.])@(secret|secrets|credentials).@(json|yml|yaml|toml|ini|conf)", NULL, CREDENTIALS},
    {"credentials", "secret_access_key", CREDENTIALS},
    {"@(secrets|credentials|passwords).@(txt|csv)", NULL, CREDENTIALS},
    {"client_secret*.json", NULL, CREDENTIALS},
    {"?(*.)htpasswd", NULL, CREDENTIALS},
    {"*.@(tfstate|tfstate.backup|tfvars|kdbx)", NULL, CREDENTIALS},
    {"?(*[-_.])@(dump|backup|db|database)?([-_.0-9]*).sql", NULL, DATABASE},
    {"*dump.sql", NULL, DATABASE},
    {"*.sql", "PostgreSQL database", DATABASE},
    {"*.sql", "-- MySQL dump", DATABASE},
    {"*.sql", "-- MariaDB dump", DATABASE},
    {"*.sql", "phpMyAdmin SQL Dump", DATABASE},
    {"*.sql", "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;", DATABASE},
    {"*.sql.@(gz|bz2|xz|zst|zip|bak)", NULL, DATABASE},
    {"*.@(dump|pgdump|backup)", "PGDMP", DATABASE},
    {"dump.rdb", NULL, DATABASE},
    {"@(db|development|production).sqlite3", NULL, DATABASE}, /* Django's and Rails' */
    {"*.php~", NULL, SERVER_CODE},
    {"*.php.bak", NULL, SERVER_CODE},
    {"*.php.old", NULL, SERVER_CODE},
    {"*.php.orig", NULL, SERVER_CODE},
    {"*.php.save", NULL, SERVER_CODE},
};

/* A site never serves these, but an image would contain them. */
static const struct kind hidden_kinds[] = {
    {".env.@(example|sample|template|dist|defaults)", NULL, NULL},
    {".@(env.*|envrc|dev.vars)", NULL, ENV_FILE},
    {".@(netrc|git-credentials|pypirc|pgpass|dockercfg)", NULL, CREDENTIALS},
    {"auth.json", "\"http-basic\"", CREDENTIALS}, /* Composer's */
    {"auth.json", "\"github-oauth\"", CREDENTIALS},
    {"@(production|staging|development).key", NULL, PRIVATE_KEY}, /* Rails' */
};

struct search {
    bool image;
    bool keeps_env; /* Symfony cannot start without its .env, which has only default values */
    const struct ignore *ignore;
    json_t *notes;
    json_t *env_files; /* keys: names without a directory, because a build copies the files */
    json_t *found;     /* keys: paths */
    size_t reported;
    char top[PATH_MAX]; /* the site's directory, without symbolic links */
};

/* Returns the size that was read. An unreadable file is left to packing, which reports it. */
static size_t read_head(const char *path, char *out, size_t max)
{
    const ssize_t size = fly_file_read(AT_FDCWD, path, FILE_FOLLOW | FILE_NONBLOCK, out, max);

    return size > 0 ? (size_t)size : 0;
}

static bool contains(const char *path, const char *text)
{
    char head[HEAD_SIZE];

    return memmem(head, read_head(path, head, sizeof head), text, strlen(text)) != NULL;
}

/* A key file can have any name. A page that only quotes a key does not begin with it. */
static bool begins_with_key(const char *name, const char *path)
{
    static const char begin[] = "-----BEGIN ";
    char head[48] = "";

    return fnmatch("*.htm?(l)", name, NAME_FLAGS) != 0 &&
           read_head(path, head, sizeof head - 1) > 0 && strncmp(head, begin, strlen(begin)) == 0 &&
           strstr(head, "PRIVATE KEY") != NULL;
}

static bool is_kind(const struct kind *kind, const char *name, const char *path)
{
    return fnmatch(kind->pattern, name, NAME_FLAGS) == 0 &&
           (kind->content == NULL || contains(path, kind->content));
}

/* For the regular file at `path`. NULL: it may be public under this name. */
static const char *find_reason(const struct search *s, const char *name, const char *path)
{
    if (json_object_get(s->env_files, name) != NULL) {
        return ENV_FILE;
    }
    for (size_t i = 0; s->image && i < FLY_ARRAY_COUNT(hidden_kinds); i++) {
        if (is_kind(&hidden_kinds[i], name, path)) {
            return hidden_kinds[i].reason;
        }
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (is_kind(&kinds[i], name, path)) { /* a program may need its database */
            return s->image && strcmp(kinds[i].reason, DATABASE) == 0 ? NULL : kinds[i].reason;
        }
    }
    return begins_with_key(name, path) ? PRIVATE_KEY : NULL;
}

/* `path` begins with a slash. pnpm links each package to a hidden directory. */
static bool is_hidden(const char *path)
{
    for (const char *at = strstr(path, "/."); at != NULL; at = strstr(at + 1, "/.")) {
        if (fnmatch("/.@(well-known|pnpm)?(/*)", at, FNM_EXTMATCH) != 0) {
            return true;
        }
    }
    return false;
}

/* The server follows links, and checks only the requested path for hidden names. */
static const char *find_link_reason(const struct search *s, const FTSENT *entry)
{
    const size_t size = strlen(s->top);
    char target[PATH_MAX];
    struct stat info;

    if (realpath(entry->fts_accpath, target) == NULL || strncmp(target, s->top, size) != 0 ||
        target[size] != '/') {
        return NULL; /* packing refuses a link that leaves the site */
    }
    if (is_hidden(target + size)) {
        return "is a link to a hidden file or directory";
    }
    if (stat(target, &info) != 0 || !S_ISREG(info.st_mode)) {
        return NULL;
    }
    return find_reason(s, entry->fts_name, target);
}

static bool is_never_served(const FTSENT *entry)
{
    for (; entry->fts_level > 0; entry = entry->fts_parent) {
        if (entry->fts_name[0] == '.' && strcmp(entry->fts_name, ".well-known") != 0) {
            return true;
        }
    }
    return false;
}

static enum fly_status check_entry(void *user, const FTSENT *entry, const char *path)
{
    struct search *s = user;
    char shown[SHOWN_SIZE];

    if (entry->fts_level == 0 && realpath(entry->fts_accpath, s->top) == NULL) {
        s->top[0] = '\0';
    }
    const bool harmless =
        s->image ? entry->fts_info == FTS_SL || (s->keeps_env && strcmp(path, ".env") == 0)
                 : is_never_served(entry);
    if ((entry->fts_info != FTS_F && entry->fts_info != FTS_SL) || harmless ||
        ignore_names(s->ignore, path)) {
        return FLY_OK;
    }
    const char *reason = entry->fts_info == FTS_SL
                             ? find_link_reason(s, entry)
                             : find_reason(s, entry->fts_name, entry->fts_accpath);
    if (reason != NULL ||
        (!s->image && (strcmp(path, "flylight.toml") == 0 || strcmp(path, "fly.toml") == 0))) {
        (void)json_object_set_new_nocheck(s->found, path, json_true());
    }
    if (reason != NULL && s->reported++ < NOTES_MAX) {
        text_clean(path, shown, sizeof shown);
        (void)json_array_append_new(
            s->notes,
            json_sprintf("the %s leaves out %s, which %s; %sto %s the file, add "
                         "'!%s' to .flylightignore",
                         s->image ? "image" : "site", shown, reason,
                         s->image && strcmp(reason, ENV_FILE) == 0 && advice_has_command_line()
                             ? "--env-file passes them to the app; "
                             : "",
                         s->image ? "include" : "publish", shown));
    }
    return FLY_OK;
}

static void withhold(struct context *site, const struct context *source,
                     const struct variables *variables, bool image, json_t *notes)
{
    struct search s = {.image = image,
                       .keeps_env = app_has(source->root, "symfony.lock"),
                       .ignore = &source->ignore,
                       .notes = notes,
                       .env_files = json_object(),
                       .found = json_object()};
    struct fly_error ignored = {0}; /* packing walks again, and reports failures */

    FLY_CHECK(s.env_files != NULL && s.found != NULL && site->withheld == NULL);
    for (size_t i = 0; i < variables->count; i++) {
        const char *path = variables->files[i];
        if (path != NULL) {
            const char *slash = strrchr(path, '/');
            (void)json_object_set_new_nocheck(s.env_files, slash != NULL ? slash + 1 : path,
                                              json_true());
        }
    }
    (void)context_walk(site, check_entry, &s, &ignored);
    if (s.reported > NOTES_MAX) {
        (void)json_array_append_new(
            notes, json_sprintf("the %s leaves out %zu more such file%s", image ? "image" : "site",
                                s.reported - NOTES_MAX, s.reported - NOTES_MAX == 1 ? "" : "s"));
    }
    json_decref(s.env_files);
    site->withheld = s.found;
}

void site_secrets_withhold(struct context *site, const struct context *source,
                           const struct variables *variables, json_t *notes)
{
    if (!app_has(source->root, "Staticfile")) {
        withhold(site, source, variables, false, notes);
    }
}

void site_secrets_withhold_from_image(struct context *context, const struct variables *variables,
                                      json_t *notes)
{
    withhold(context, context, variables, true, notes);
}
