#include "client/source/dockerfile/late_volumes.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

enum { KEEPS_CHANGES_SINCE = 137, HELD_MAX = 64 };

#define PLAIN_PATHS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-${}[]\", \t"

struct mover {
    FILE *out;
    const char *target;
    char stage[INSTRUCTION_STAGE_SIZE];
    json_t *held;      /* the arguments of each VOLUME that this stage has yet to declare */
    size_t created;    /* of `held`: their directories exist */
    json_t *inherited; /* by stage, what it still held at its end */
    bool has_moved;    /* a VOLUME past a RUN */
};

static const char *held_at(const struct mover *m, size_t i)
{
    return json_string_value(json_array_get(m->held, i));
}

static bool holds_text(const struct mover *m, const char *text, size_t size)
{
    for (size_t i = 0; i < json_array_size(m->held); i++) {
        if (memmem(held_at(m, i), strlen(held_at(m, i)), text, size) != NULL) {
            return true;
        }
    }
    return false;
}

static void declare(struct mover *m)
{
    for (size_t i = 0; i < json_array_size(m->held); i++) {
        (void)fprintf(m->out, "VOLUME %s\n", held_at(m, i));
    }
    (void)json_array_clear(m->held);
    m->created = 0;
}

/* For these versions of buildah, VOLUME also creates the directory, and a step may rely on that. */
static void create_directories(struct mover *m)
{
    for (; m->created < json_array_size(m->held); m->created++) {
        (void)fputs("RUN cd / && mkdir -p ", m->out);
        for (const char *at = held_at(m, m->created); *at != '\0'; at++) {
            (void)fputc(strchr("[,]", *at) != NULL ? ' ' : *at, m->out);
        }
        (void)fputs(" 2>/dev/null || true\n", m->out);
        m->has_moved = true;
    }
}

/* Whether a later stage continues this one, and no variable could name it as a base. An image
 * without its VOLUME would lose data, so any doubt declares the volumes here. */
static bool has_only_known_children(const struct mover *m, const char *text)
{
    char *instruction = malloc(strlen(text) + 1);
    char base[INSTRUCTION_STAGE_SIZE];
    unsigned line = 0;
    bool has_child = false;
    bool is_certain = true;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        text = instruction_read(text, instruction, &line, &line);
        text = instruction_skip_heredocs(instruction, text);
        if (instruction_starts_with(instruction, "FROM")) {
            instruction_copy_stage(instruction_skip_flags(instruction), base);
            has_child |= strcmp(base, m->stage) == 0;
            is_certain &= strpbrk(base, "$\"'") == NULL;
        }
    }
    free(instruction);
    return has_child && is_certain;
}

/* `text` begins with the FROM of the next stage. */
static void change_stage(struct mover *m, const char *instruction, const char *text)
{
    const char *base = instruction_skip_flags(instruction);
    const bool may_be_target = m->target != NULL && (strcasecmp(m->target, m->stage) == 0 ||
                                                     isdigit((unsigned char)m->target[0]));
    char name[INSTRUCTION_STAGE_SIZE];

    if (json_array_size(m->held) > 0 &&
        (may_be_target || holds_text(m, "$", 1) || !has_only_known_children(m, text))) {
        declare(m);
    }
    (void)json_object_set_new_nocheck(m->inherited, m->stage, m->held);
    instruction_copy_stage(base, name);
    m->held = json_array();
    m->created = 0;
    (void)json_array_extend(m->held, json_object_get(m->inherited, name));
    instruction_copy_stage(instruction_next_word(instruction_next_word(base)), m->stage);
}

/* Whether the instruction may change a variable in the path of a held volume. */
static bool changes_path(const struct mover *m, const char *instruction)
{
    if (!holds_text(m, "$", 1) || !(instruction_starts_with(instruction, "ENV") ||
                                    instruction_starts_with(instruction, "ARG"))) {
        return false;
    }
    for (const char *at = instruction_next_word(instruction); *at != '\0';
         at = instruction_next_declaration(at)) {
        if (holds_text(m, at, strcspn(at, "=" INSTRUCTION_BLANKS))) {
            return true;
        }
    }
    return false;
}

/* mkdir may lack a shell before a RUN that uses none, and the permission after a USER. */
static bool cannot_create(const struct mover *m, const char *instruction)
{
    const char *user = instruction_next_word(instruction);
    const bool leaves_root = instruction_starts_with(instruction, "USER") &&
                             strcmp(user, "root") != 0 && strcmp(user, "0") != 0;

    return m->created < json_array_size(m->held) &&
           (leaves_root || instruction_starts_with(instruction, "RUN"));
}

/* Returns whether the instruction keeps its place. */
static bool take(struct mover *m, const char *instruction, const char *text)
{
    const char *arguments = instruction_skip_flags(instruction);

    if (instruction_starts_with(instruction, "VOLUME") && json_array_size(m->held) < HELD_MAX &&
        arguments[strspn(arguments, PLAIN_PATHS)] == '\0') {
        FLY_CHECK(json_array_append_new(m->held, json_string(arguments)) == 0);
        return false;
    }
    if (instruction_starts_with(instruction, "FROM")) {
        change_stage(m, instruction, text);
    } else if (instruction_starts_with(instruction, "RUN") && arguments[0] != '[') {
        create_directories(m);
    } else if (changes_path(m, instruction) || cannot_create(m, instruction)) {
        declare(m);
    }
    return true;
}

/* Such a last line would swallow a VOLUME after it. */
static bool ends_with_continuation(const char *text)
{
    const char *last = strrchr(text, '\\');

    if (last == NULL || strchr("\n", last[1 + strspn(last + 1, INSTRUCTION_BLANKS)]) == NULL) {
        return false;
    }
    const char *at = last + 1 + strspn(last + 1, INSTRUCTION_BLANKS "\n");
    while (*at == '#') {
        at += strcspn(at, "\n");
        at += strspn(at, INSTRUCTION_BLANKS "\n");
    }
    return *at == '\0';
}

char *late_volumes_adapt(char *text, unsigned version, const char *target)
{
    if (text == NULL || version >= KEEPS_CHANGES_SINCE || ends_with_continuation(text)) {
        return text;
    }
    char *instruction = malloc(strlen(text) + 1);
    char *result = NULL;
    size_t size = 0;
    unsigned line = 0;
    struct mover m = {.out = open_memstream(&result, &size),
                      .target = target,
                      .held = json_array(),
                      .inherited = json_object()};

    FLY_CHECK(instruction != NULL && m.out != NULL);
    for (const char *at = text; *at != '\0';) {
        const char *rest = instruction_read(at, instruction, &line, &line);
        rest = instruction_skip_heredocs(instruction, rest);
        if (take(&m, instruction, at)) {
            (void)fprintf(m.out, "%.*s%s", (int)(rest - at), at, rest[-1] != '\n' ? "\n" : "");
        }
        at = rest;
    }
    declare(&m);
    FLY_CHECK(fclose(m.out) == 0);
    json_decref(m.held);
    json_decref(m.inherited);
    free(instruction);
    free(m.has_moved ? text : result);
    return m.has_moved ? result : text;
}

static bool lists_path(char *instruction, const char *path)
{
    static const char separators[] = INSTRUCTION_BLANKS "[]\",";
    char *rest = NULL;

    for (const char *word = strtok_r(instruction, separators, &rest); word != NULL;
         word = strtok_r(NULL, separators, &rest)) {
        if (strcmp(word, path) == 0) {
            return true;
        }
    }
    return false;
}

bool dockerfile_declares_volume(const char *text, const char *path)
{
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;
    bool declares = false;

    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        text = instruction_read(text, instruction, &line, &first);
        text = instruction_skip_heredocs(instruction, text);
        if (instruction_starts_with(instruction, "FROM")) {
            declares = false;
        } else if (instruction_starts_with(instruction, "VOLUME")) {
            declares = declares || lists_path(instruction, path);
        }
    }
    free(instruction);
    return declares;
}
