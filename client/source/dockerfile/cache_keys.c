#include "client/source/dockerfile/cache_keys.h"

#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/source/dockerfile/instruction.h"
#include "client/source/files/context.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { KEY_BYTES = 16, KEY_TEXT_SIZE = 2 * KEY_BYTES + 1, NAME_SIZE = 256, CHUNK_SIZE = 1 << 16 };

struct key {
    crypto_generichash_state hash;
    bool needed;
    bool unknown; /* an input cannot be read here */
};

static void mix(struct key *key, const void *data, size_t size)
{
    (void)crypto_generichash_update(&key->hash, data, size);
}

static void begin_key(struct key *key)
{
    *key = (struct key){.needed = false};
    (void)crypto_generichash_init(&key->hash, NULL, 0, KEY_BYTES);
}

static void end_key(struct key *key, char out[static KEY_TEXT_SIZE])
{
    uint8_t bytes[KEY_BYTES];

    (void)crypto_generichash_final(&key->hash, bytes, sizeof bytes);
    if (key->unknown) {
        randombytes_buf(bytes, sizeof bytes);
    }
    fly_hex_encode(bytes, sizeof bytes, out);
}

/* --- files --- */

static bool mix_content(struct key *key, const char *path)
{
    static uint8_t chunk[CHUNK_SIZE];
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    ssize_t size = -1;

    while (fd >= 0 && (size = read(fd, chunk, sizeof chunk)) > 0) {
        mix(key, chunk, (size_t)size);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return size == 0;
}

/* Times and owners do not count: each clone has its own. */
static enum fly_status mix_entry(void *user, const FTSENT *entry, const char *path)
{
    struct key *key = user;
    const int kind = entry->fts_info;
    char target[PATH_MAX] = "";

    if (kind == FTS_DNR || kind == FTS_ERR || kind == FTS_NS) {
        return FLY_UNAVAILABLE;
    }
    const off_t size = kind == FTS_F ? entry->fts_statp->st_size : 0;
    mix(key, path, strlen(path) + 1);
    mix(key, &entry->fts_statp->st_mode, sizeof entry->fts_statp->st_mode);
    mix(key, &size, sizeof size);
    if (S_ISLNK(entry->fts_statp->st_mode) &&
        readlink(entry->fts_accpath, target, sizeof target - 1) < 0) {
        return FLY_UNAVAILABLE;
    }
    mix(key, target, strlen(target) + 1);
    return kind != FTS_F || mix_content(key, entry->fts_accpath) ? FLY_OK : FLY_UNAVAILABLE;
}

static bool is_within(const char *path, const char *root)
{
    const size_t size = strlen(root);

    return strncmp(path, root, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

/* The whole context stands in for a source that only buildah can resolve, such as a variable. */
static void mix_source(struct key *key, const char *context, const char *source)
{
    char root[PATH_MAX];
    char written[2 * PATH_MAX];
    char real[PATH_MAX];
    struct fly_error ignored = {0};

    if (realpath(context, root) == NULL) {
        key->unknown = true;
        return;
    }
    (void)snprintf(written, sizeof written, "%s/%s", root, source);
    const bool found = realpath(written, real) != NULL && is_within(real, root);
    const struct context files = {.root = found ? real : root, .dockerfile = "Dockerfile"};
    if (context_walk(&files, mix_entry, key, &ignored) != FLY_OK) {
        key->unknown = true;
    }
}

/* --- mounts --- */

/* Copies the value of `name`, such as "from=", among the options of one --mount. */
static bool find_option(const char *options, const char *name, char out[static PATH_MAX])
{
    const char *end = options + strcspn(options, INSTRUCTION_BLANKS);

    for (const char *at = options; at < end; at += strcspn(at, "," INSTRUCTION_BLANKS) + 1) {
        const char *start = at + strspn(at, "\"'");
        if (strncasecmp(start, name, strlen(name)) == 0) {
            const char *value = start + strlen(name) + strspn(start + strlen(name), "\"'");
            (void)snprintf(out, PATH_MAX, "%.*s", (int)strcspn(value, ",\"'" INSTRUCTION_BLANKS),
                           value);
            return true;
        }
    }
    return false;
}

static void mix_mount(struct key *key, const char *options, const char *context)
{
    char value[PATH_MAX];

    if (find_option(options, "type=", value) && strcasecmp(value, "bind") != 0) {
        return;
    }
    key->needed = true;
    if (find_option(options, "from=", value)) {
        key->unknown = key->unknown || strstr(value, "@sha256:") == NULL;
    } else if (find_option(options, "source=", value) || find_option(options, "src=", value)) {
        mix_source(key, context, value);
    } else {
        mix_source(key, context, ".");
    }
}

static void mix_run(struct key *key, const char *instruction, const char *context)
{
    static const char mount[] = "--mount=";

    for (const char *at = instruction_next_word(instruction); strncmp(at, "--", 2) == 0;
         at = instruction_next_word(at)) {
        if (strncmp(at, mount, strlen(mount)) == 0) {
            mix_mount(key, at + strlen(mount), context);
        }
    }
}

/* --- variables --- */

static void mix_text(struct key *key, const char *text)
{
    mix(key, text != NULL ? text : "", text != NULL ? strlen(text) + 1 : 0);
}

/* `declared` has a hash for the name of each ARG so far. */
static void mix_variables(struct key *key, const char *text, const json_t *declared)
{
    for (const char *at = strchr(text, '$'); at != NULL; at = strchr(at + 1, '$')) {
        const char *name = at + 1 + (at[1] == '{');
        const json_t *hash = json_object_getn(declared, name, strspn(name, NAME_CHARACTERS));
        mix_text(key, json_string_value(hash));
        key->needed = key->needed || hash != NULL;
    }
}

/* Each hash covers all that can determine the value: the given one, and every default so far. */
static void declare(json_t *declared, const char *instruction, const json_t *args)
{
    char name[NAME_SIZE];
    char hash[KEY_TEXT_SIZE];

    for (const char *at = instruction_next_word(instruction); *at != '\0';
         at = instruction_next_word(at)) {
        struct key key;
        (void)snprintf(name, sizeof name, "%.*s", (int)strspn(at, NAME_CHARACTERS), at);
        const json_t *given = json_object_get(args, name);
        begin_key(&key);
        mix_text(&key, instruction);
        mix_text(&key, json_string_value(json_object_get(declared, name)));
        mix_text(&key, json_is_null(given) ? getenv(name) : json_string_value(given));
        mix_variables(&key, instruction, declared);
        end_key(&key, hash);
        (void)json_object_set_new(declared, name, json_string(hash));
    }
}

/* buildah compares these instructions as they are written, without the values of variables. */
static bool is_setting(const char *instruction)
{
    static const char *const settings[] = {"ENV",        "EXPOSE", "LABEL",  "USER",
                                           "STOPSIGNAL", "VOLUME", "WORKDIR"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(settings); i++) {
        if (instruction_starts_with(instruction, settings[i])) {
            return true;
        }
    }
    return false;
}

/* --- the Dockerfile --- */

/* Any "from=" but that of COPY --from. A wrong guess only costs a step. */
static bool may_mount_stage(const char *text)
{
    const char *at = strcasestr(text, "from=");

    while (at != NULL && (at == text || at[-1] == '-')) {
        at = strcasestr(at + 1, "from=");
    }
    return at != NULL;
}

char *dockerfile_add_cache_keys(const char *text, const char *context, const json_t *args)
{
    const bool mounts_stage = may_mount_stage(text);
    char *instruction = malloc(strlen(text) + 1);
    json_t *declared = json_object();
    char *result = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&result, &size);
    char hash[KEY_TEXT_SIZE];
    unsigned line = 0;
    unsigned first = 0;
    unsigned stages = 0;

    FLY_CHECK(instruction != NULL && out != NULL);
    while (*text != '\0') {
        const char *heredocs = instruction_read(text, instruction, &line, &first);
        const char *rest = instruction_skip_heredocs(instruction, heredocs);
        struct key key;
        begin_key(&key);
        if (instruction_starts_with(instruction, "FROM") && stages++ > 0 && mounts_stage) {
            /* buildah 1.28 mounts a stage without its last step if that step was cached */
            (void)fputs("ARG FLYLIGHT_END_OF_STAGE\n", out);
        } else if (instruction_starts_with(instruction, "ARG")) {
            declare(declared, instruction, args);
        } else if (instruction_starts_with(instruction, "RUN")) {
            key.needed = rest != heredocs;
            mix(&key, heredocs, (size_t)(rest - heredocs));
            mix_run(&key, instruction, context);
        } else if (is_setting(instruction)) {
            mix_variables(&key, instruction, declared);
        }
        end_key(&key, hash);
        if (key.needed) {
            (void)fprintf(out, "ARG FLYLIGHT_INPUTS_%s=1\n", hash);
        }
        (void)fwrite(text, 1, (size_t)(rest - text), out);
        text = rest;
    }
    FLY_CHECK(fclose(out) == 0);
    json_decref(declared);
    free(instruction);
    return result;
}
