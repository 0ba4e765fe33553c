#include "client/deploy/compose/static_addresses.h"

#include <ctype.h>
#include <fcntl.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/deploy/compose/local_path.h"
#include "client/deploy/compose/mount_list.h"
#include "client/deploy/compose/values.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum {
    TEXT_MAX = 1 << 20, /* a larger file is data, and no configuration */
    FILES_MAX = 100000,
};

struct search {
    const struct stack *stack;
    const char *address;
    const char *place; /* the first mention; NULL: none so far */
    size_t file_count;
    char *text; /* TEXT_MAX bytes */
};

/* 10.0.0.1 is not a part of 10.0.0.12, and ::2 is not a part of ::2a. */
static bool is_continued(const char *address, char next)
{
    return strchr(address, ':') != NULL ? isxdigit((unsigned char)next) || next == ':'
                                        : isdigit((unsigned char)next);
}

static bool mentions(const char *text, size_t size, const char *address)
{
    const size_t length = strlen(address);
    const char *end = text + size;

    for (const char *at = text; at != NULL && at < end; at++) {
        at = memmem(at, (size_t)(end - at), address, length);
        if (at == NULL) {
            return false;
        }
        if ((at == text || !isdigit((unsigned char)at[-1])) &&
            (at + length == end || !is_continued(address, at[length]))) {
            return true;
        }
    }
    return false;
}

/* --- settings --- */

static void search_value(struct search *s, struct stack_key key)
{
    char *text = json_dumps(stack_get(key), JSON_ENCODE_ANY);

    if (s->place == NULL && text != NULL && mentions(text, strlen(text), s->address)) {
        s->place = stack_origin(key);
    }
    free(text);
}

/* --- files --- */

/* What the Compose files and their variables say is in the settings. */
static bool is_exempt(const struct search *s, const FTSENT *entry)
{
    const char *below = mount_path_below(entry->fts_path, s->stack->directory);
    const char *suffix = strrchr(entry->fts_name, '.');
    json_t *texts = s->stack->project.texts;

    return (suffix != NULL && strcmp(suffix, ".md") == 0) ||
           json_object_get(texts, entry->fts_path) != NULL ||
           (below != NULL && json_object_get(texts, below) != NULL);
}

static void search_file(struct search *s, const char *path)
{
    const ssize_t size =
        fly_file_read(AT_FDCWD, path, FILE_NOFOLLOW | FILE_NONBLOCK, s->text, TEXT_MAX);

    if (size > 0 && memchr(s->text, '\0', (size_t)size) == NULL &&
        mentions(s->text, (size_t)size, s->address)) {
        const char *below = mount_path_below(path, s->stack->directory);
        s->place = stack_format("%.200s", below != NULL ? below : path);
    }
}

/* A mounted file counts even if it is exempt, because the service reads it. */
static void search_path(struct search *s, const char *written)
{
    char *roots[] = {(char *)(uintptr_t)local_path_find(s->stack, written).real, NULL};
    FTS *walk = roots[0] != NULL ? fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, NULL) : NULL;
    FTSENT *entry = NULL;

    while (walk != NULL && s->place == NULL && s->file_count <= FILES_MAX &&
           (entry = fts_read(walk)) != NULL) {
        s->file_count++;
        if (entry->fts_info == FTS_D && value_is_one_of(entry->fts_name, ".git node_modules")) {
            (void)fts_set(walk, entry, FTS_SKIP);
        } else if (entry->fts_info == FTS_F && entry->fts_statp->st_size <= TEXT_MAX &&
                   (entry->fts_level == FTS_ROOTLEVEL || !is_exempt(s, entry))) {
            search_file(s, entry->fts_path);
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
}

/* --- the project --- */

static void search_service(struct search *s, const struct stack_service *service)
{
    const json_t *build = json_object_get(service->config, "build");
    const char *key = NULL;
    const json_t *unused = NULL;

    json_object_foreach(service->config, key, unused)
    {
        if (!value_is_one_of(key, "networks labels")) {
            search_value(s, SERVICE_KEY(service, key));
        }
    }
    for (size_t i = 0; i < json_array_size(service->mounts); i++) {
        const json_t *mount = json_array_get(service->mounts, i);
        if (strcmp(value_member(mount, "kind"), "project") == 0) {
            search_path(s, value_member(mount, "source"));
        }
    }
    if (build != NULL) {
        const char *context = value_member(build, "context");
        search_path(s, context[0] != '\0' ? context : ".");
    }
}

static void search_definitions(struct search *s, const char *section)
{
    const char *name = NULL;
    const json_t *definition = NULL;

    search_value(s, STACK_KEY(s->stack, section));
    json_object_foreach(stack_get(STACK_KEY(s->stack, section)), name, definition)
    {
        if (value_member(definition, "file")[0] != '\0') {
            search_path(s, value_member(definition, "file"));
        }
    }
}

static void check_address(const struct stack_service *service, struct stack_key key)
{
    const struct stack *stack = service->stack;
    struct search s = {.stack = stack, .address = value_text(stack_get(key))};

    if (s.address[0] == '\0') {
        return;
    }
    s.text = malloc(TEXT_MAX);
    FLY_CHECK(s.text != NULL);
    for (size_t i = 0; i < stack->count; i++) {
        search_service(&s, &stack->services[i]);
    }
    search_definitions(&s, "configs");
    search_definitions(&s, "secrets");
    free(s.text);
    if (s.place != NULL) {
        stack_refuse(key,
                     "Flylight assigns the addresses, but %s relies on %.48s: write the name %s "
                     "there, or remove this key",
                     s.place, s.address, service->name);
    } else if (s.file_count > FILES_MAX) {
        stack_refuse(key, "Flylight assigns the addresses, and the project has too many files to "
                          "check that none relies on this one: remove this key");
    } else {
        stack_note_folded(
            key, FOLD_IGNORED, "fixed addresses",
            stack_format(
                "has no effect: Flylight assigns the addresses, and nothing else in the project "
                "mentions %.48s; other services reach this one as %s",
                s.address, service->name));
    }
}

void static_addresses_check(const struct stack *stack)
{
    const char *network = NULL;
    const json_t *unused = NULL;

    for (size_t i = 0; i < stack->count; i++) {
        const struct stack_service *service = &stack->services[i];
        json_object_foreach(json_object_get(service->config, "networks"), network, unused)
        {
            check_address(service, SERVICE_KEY(service, "networks", network, "ipv4_address"));
            check_address(service, SERVICE_KEY(service, "networks", network, "ipv6_address"));
        }
    }
}
