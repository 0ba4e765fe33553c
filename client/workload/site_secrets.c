#include "client/workload/site_secrets.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "client/lib/output/text.h"
#include "client/source/detect/app.h"
#include "proto/base/check.h"

enum { HEAD_SIZE = 32 << 10, NOTES_MAX = 8, SHOWN_SIZE = 200 };

#define ENV_FILE "has environment variables"
#define PRIVATE_KEY "has a private key"
#define SERVER_CODE "is a copy of server code"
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
    {"*.php~", NULL, SERVER_CODE},
    {"*.php.bak", NULL, SERVER_CODE},
    {"*.php.old", NULL, SERVER_CODE},
    {"*.php.orig", NULL, SERVER_CODE},
    {"*.php.save", NULL, SERVER_CODE},
};

struct search {
    const struct ignore *ignore;
    json_t *notes;
    json_t *env_files; /* keys: names without a directory, because a build copies the files */
    json_t *found;     /* keys: paths */
    size_t reported;
};

/* An unreadable file is left to packing, which reports it. */
static bool contains(const char *path, const char *text)
{
    char head[HEAD_SIZE];
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, head, sizeof head);
    (void)close(fd);
    return size > 0 && memmem(head, (size_t)size, text, strlen(text)) != NULL;
}

/* NULL: the file may be public. */
static const char *find_reason(const struct search *s, const FTSENT *entry)
{
    if (json_object_get(s->env_files, entry->fts_name) != NULL) {
        return ENV_FILE;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(kinds); i++) {
        if (fnmatch(kinds[i].pattern, entry->fts_name, FNM_CASEFOLD) == 0 &&
            (kinds[i].content == NULL || contains(entry->fts_accpath, kinds[i].content))) {
            return kinds[i].reason;
        }
    }
    return NULL;
}

/* A pattern such as "!public" is not a decision about this file. */
static bool is_named_by_user(const struct ignore *ignore, const char *path)
{
    for (size_t i = 0; i < ignore->count; i++) {
        if (ignore->rules[i].includes && strcmp(ignore->rules[i].pattern, path) == 0) {
            return true;
        }
    }
    return false;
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

    if (entry->fts_info != FTS_F || is_never_served(entry) || is_named_by_user(s->ignore, path)) {
        return FLY_OK;
    }
    const char *reason = find_reason(s, entry);
    if (reason != NULL || strcmp(path, "flylight.toml") == 0 || strcmp(path, "fly.toml") == 0) {
        (void)json_object_set_new_nocheck(s->found, path, json_true());
    }
    if (reason != NULL && s->reported++ < NOTES_MAX) {
        text_clean(path, shown, sizeof shown);
        (void)json_array_append_new(
            s->notes, json_sprintf("the site leaves out %s, which %s; to publish the file, add "
                                   "'!%s' to .flylightignore",
                                   shown, reason, shown));
    }
    return FLY_OK;
}

void site_secrets_withhold(struct context *site, const struct context *source,
                           const struct variables *variables, json_t *notes)
{
    if (app_has(source->root, "Staticfile")) {
        return;
    }
    struct search s = {&source->ignore, notes, json_object(), json_object(), 0};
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
        (void)json_array_append_new(notes, json_sprintf("the site leaves out %zu more such file%s",
                                                        s.reported - NOTES_MAX,
                                                        s.reported - NOTES_MAX == 1 ? "" : "s"));
    }
    json_decref(s.env_files);
    site->withheld = s.found;
}
