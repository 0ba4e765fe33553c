#include "client/source/dockerfile/bases.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/dockerfile/features.h"
#include "client/source/dockerfile/instruction.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { WORD_SIZE = 512 };

static const char blanks[] = INSTRUCTION_BLANKS;

struct reader {
    const json_t *given;
    const char *arch;
    json_t *variables; /* the ARGs before the first stage; null: the value is unknown */
    json_t *stages;    /* array of {"name", "uses": {as written: after substitution}} */
};

/* --- words --- */

/* Copies up to one of `ends`, without quotes. False: the word is too long. */
static bool copy_word(const char *text, const char *ends, char out[static WORD_SIZE])
{
    size_t size = 0;

    for (; *text != '\0' && strchr(ends, *text) == NULL && size + 1 < WORD_SIZE; text++) {
        if (*text != '"' && *text != '\'') {
            out[size++] = *text;
        }
    }
    out[size] = '\0';
    return size + 1 < WORD_SIZE;
}

/* Appends the value of NAME, {NAME}, {NAME:-WORD} or {NAME:+WORD}. Returns the remaining text, or
 * NULL for any other form. */
static const char *add_variable(const struct reader *r, const char *text,
                                char out[static WORD_SIZE])
{
    const bool braces = *text == '{';
    const char *name = text + braces;
    const size_t size = strspn(name, ALPHANUMERIC "_");
    const json_t *known = json_object_getn(r->variables, name, size);
    const char *value = json_is_string(known) ? json_string_value(known) : "";
    const char *rest = name + size;
    char word[WORD_SIZE];

    if (size == 0 || json_is_null(known)) {
        return NULL;
    }
    if (braces && rest[0] == ':' && (rest[1] == '-' || rest[1] == '+')) {
        const size_t length = strcspn(rest + 2, "$}");
        (void)snprintf(word, sizeof word, "%.*s", (int)length, rest + 2);
        value = (rest[1] == '-') == (value[0] == '\0') ? word : value;
        rest += 2 + length;
    }
    return (!braces || *rest == '}') && fly_append_string(out, WORD_SIZE, value) ? rest + braces
                                                                                 : NULL;
}

static bool substitute(const struct reader *r, const char *text, char out[static WORD_SIZE])
{
    char plain[WORD_SIZE];

    out[0] = '\0';
    while (text != NULL && *text != '\0') {
        const size_t size = strcspn(text, "$");
        (void)snprintf(plain, sizeof plain, "%.*s", (int)size, text);
        text = !fly_append_string(out, WORD_SIZE, plain) ? NULL
               : text[size] == '$'                       ? add_variable(r, text + size + 1, out)
                                                         : text + size;
    }
    return text != NULL;
}

/* --- instructions --- */

static void read_arg(struct reader *r, const char *text)
{
    char word[WORD_SIZE];
    char value[WORD_SIZE];

    for (text = instruction_next_word(text); *text != '\0'; text = instruction_next_word(text)) {
        const bool whole = copy_word(text, blanks, word);
        char *equals = strchr(word, '=');
        if (equals != NULL) {
            *equals = '\0';
        }
        json_t *given = json_object_get(r->given, word);
        if (given != NULL) {
            (void)json_object_set(r->variables, word, given);
        } else if (equals != NULL) {
            const bool known = whole && substitute(r, equals + 1, value);
            (void)json_object_set_new(r->variables, word,
                                      known ? json_string_nocheck(value) : json_null());
        }
    }
}

static void add_use(const struct reader *r, const char *text, const char *ends)
{
    const json_t *stage = json_array_get(r->stages, json_array_size(r->stages) - 1);
    char written[WORD_SIZE];
    char name[WORD_SIZE];

    if (copy_word(text, ends, written) && substitute(r, written, name)) {
        (void)json_object_set_new(json_object_get(stage, "uses"), written, json_string(name));
    }
}

static bool is_own_platform(const struct reader *r, const char *text)
{
    char written[WORD_SIZE];
    char platform[WORD_SIZE];

    if (!copy_word(text, blanks, written) || !substitute(r, written, platform)) {
        return false;
    }
    const char *arch = platform + (strncmp(platform, "linux/", 6) == 0 ? 6 : 0);
    return strcspn(arch, "/") == strlen(r->arch) && strncmp(arch, r->arch, strlen(r->arch)) == 0;
}

static void read_from(struct reader *r, const char *text)
{
    static const char platform[] = "--platform=";
    const char *image = instruction_next_word(text);
    char name[WORD_SIZE];
    bool own = true;

    for (; strncmp(image, "--", 2) == 0; image = instruction_next_word(image)) {
        if (strncmp(image, platform, strlen(platform)) == 0) {
            own = is_own_platform(r, image + strlen(platform));
        }
    }
    (void)copy_word(instruction_next_word(instruction_next_word(image)), blanks, name);
    (void)json_array_append_new(r->stages,
                                json_pack("{s:o,s:{}}", "name", json_string_nocheck(name), "uses"));
    if (own) {
        add_use(r, image, blanks);
    }
}

static void read_flags(const struct reader *r, const char *text)
{
    for (const char *at = instruction_next_word(text); strncmp(at, "--", 2) == 0;
         at = instruction_next_word(at)) {
        const char *from = memmem(at, strcspn(at, blanks), "from=", strlen("from="));
        if (from != NULL && strchr("-=,", from[-1]) != NULL) {
            add_use(r, from + strlen("from="), INSTRUCTION_BLANKS ",");
        }
    }
}

static void read_stages(struct reader *r, const char *text)
{
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        text = instruction_read(text, instruction, &line, &first);
        if (instruction_starts_with(instruction, "FROM")) {
            read_from(r, instruction);
        } else if (json_array_size(r->stages) == 0) {
            if (instruction_starts_with(instruction, "ARG")) {
                read_arg(r, instruction);
            }
        } else if (instruction_starts_with(instruction, "RUN") ||
                   instruction_starts_with(instruction, "COPY") ||
                   instruction_starts_with(instruction, "ADD")) {
            read_flags(r, instruction);
            text = instruction_skip_heredocs(instruction, text);
        }
    }
    free(instruction);
}

/* --- stages --- */

/* Among the first `count` stages. NULL: the name is not that of a stage. */
static json_t *find_stage(const json_t *stages, size_t count, const char *name)
{
    if (name[0] != '\0' && name[strspn(name, "0123456789")] == '\0') {
        return json_array_get(stages, strtoul(name, NULL, 10));
    }
    for (size_t i = count; i > 0 && name[0] != '\0'; i--) {
        json_t *stage = json_array_get(stages, i - 1);
        if (strcasecmp(json_string_value(json_object_get(stage, "name")), name) == 0) {
            return stage;
        }
    }
    return NULL;
}

static bool is_registry_image(const char *name)
{
    for (const char *const *local = dockerfile_local_transports; *local != NULL; local++) {
        if (strncmp(name, *local, strlen(*local)) == 0 && name[strlen(*local)] == ':') {
            return false;
        }
    }
    return isalnum((unsigned char)name[0]) && isalnum((unsigned char)name[strlen(name) - 1]) &&
           name[strspn(name, ALPHANUMERIC "._-/:@")] == '\0' && strstr(name, "//") == NULL &&
           strcmp(name, "scratch") != 0;
}

static json_t *collect(const json_t *stages, const char *target)
{
    const size_t count = json_array_size(stages);
    json_t *bases = json_object();
    const char *written = NULL;
    json_t *value = NULL;

    (void)json_object_set_new(target != NULL ? find_stage(stages, count, target)
                                             : json_array_get(stages, count - 1),
                              "needed", json_true());
    for (size_t i = count; i > 0; i--) {
        const json_t *stage = json_array_get(stages, i - 1);
        json_t *uses =
            json_object_get(stage, "needed") != NULL ? json_object_get(stage, "uses") : NULL;
        json_object_foreach(uses, written, value)
        {
            json_t *earlier = find_stage(stages, i - 1, json_string_value(value));
            if (earlier != NULL) {
                (void)json_object_set_new(earlier, "needed", json_true());
            } else if (is_registry_image(json_string_value(value))) {
                (void)json_object_set(bases, written, value);
            }
        }
    }
    return bases;
}

json_t *dockerfile_list_bases(const char *text, const json_t *args, const char *target,
                              const char *arch)
{
    struct reader r = {.given = args,
                       .arch = arch,
                       .variables =
                           json_pack("{s:s+,s:s+,s:s,s:s,s:s,s:s}", "BUILDPLATFORM", "linux/", arch,
                                     "TARGETPLATFORM", "linux/", arch, "BUILDARCH", arch,
                                     "TARGETARCH", arch, "BUILDOS", "linux", "TARGETOS", "linux"),
                       .stages = json_array()};

    read_stages(&r, text);
    json_t *bases = collect(r.stages, target);
    json_decref(r.variables);
    json_decref(r.stages);
    return bases;
}
