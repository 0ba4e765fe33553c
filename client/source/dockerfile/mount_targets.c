#include "client/source/dockerfile/mount_targets.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

struct stages {
    json_t *directories; /* the working directory at the end of each earlier stage, by name */
    char name[INSTRUCTION_STAGE_SIZE]; /* of this stage; "": it has none */
    char directory[PATH_MAX];          /* "": only the base image or a variable tells */
};

/* FROM [--FLAG...] BASE [AS NAME] */
static void begin_stage(struct stages *s, const char *instruction)
{
    const char *at = instruction_skip_flags(instruction);
    char base[INSTRUCTION_STAGE_SIZE];

    if (s->name[0] != '\0') {
        (void)json_object_set_new(s->directories, s->name, json_string(s->directory));
    }
    instruction_copy_stage(at, base);
    const char *inherited = json_string_value(json_object_get(s->directories, base));
    (void)snprintf(s->directory, sizeof s->directory, "%s",
                   inherited != NULL              ? inherited
                   : strcmp(base, "scratch") == 0 ? "/"
                                                  : "");
    instruction_copy_stage(instruction_next_word(instruction_next_word(at)), s->name);
}

static void change_directory(struct stages *s, const char *path)
{
    size_t size = strlen(path);

    if (size >= 2 && strchr("\"'", path[0]) != NULL && path[size - 1] == path[0]) {
        path++;
        size -= 2;
    }
    const size_t kept = path[0] == '/' ? 0 : strlen(s->directory);
    if (strcspn(path, "$\\\"', \t") < size || (path[0] != '/' && kept == 0) ||
        kept + 1 + size >= sizeof s->directory) {
        s->directory[0] = '\0';
        return;
    }
    (void)snprintf(s->directory + kept, sizeof s->directory - kept, "%s%.*s",
                   kept > 0 && s->directory[kept - 1] != '/' ? "/" : "", (int)size, path);
}

/* The start of the relative target in one flag; NULL: it has none. A secret's or an SSH socket's
 * target is left to buildah, which accepts a relative one. */
static const char *find_relative_target(const char *flag)
{
    static const char *const keys[] = {"target=", "dst=", "destination="};
    const char *end = flag + strcspn(flag, INSTRUCTION_BLANKS);
    const char *target = NULL;

    if (strncmp(flag, "--mount=", strlen("--mount=")) != 0) {
        return NULL;
    }
    for (const char *at = flag + strlen("--mount="); at < end; at += strcspn(at, ", \t\r") + 1) {
        if (strncmp(at, "type=secret", 11) == 0 || strncmp(at, "type=ssh", 8) == 0) {
            return NULL;
        }
        for (size_t i = 0; i < FLY_ARRAY_COUNT(keys); i++) {
            target = strncmp(at, keys[i], strlen(keys[i])) == 0 ? at + strlen(keys[i]) : target;
        }
    }
    if (target == NULL) {
        return NULL;
    }
    target += strspn(target, "\"'");
    return strchr("/$," INSTRUCTION_BLANKS, *target) == NULL ? target : NULL;
}

/* Writes the instruction up to its last relative target, and returns the rest. */
static const char *put_targets(FILE *out, const char *instruction, const char *directory)
{
    const char *rest = instruction;

    for (const char *at = instruction_next_word(instruction); strncmp(at, "--", 2) == 0;
         at = instruction_next_word(at)) {
        const char *target = find_relative_target(at);
        if (target != NULL) {
            (void)fprintf(out, "%.*s%s/", (int)(target - rest), rest,
                          strcmp(directory, "/") != 0 ? directory : "");
            rest = target;
        }
    }
    return rest;
}

static bool has_relative_target(const char *instruction)
{
    const char *at = instruction_next_word(instruction);

    while (strncmp(at, "--", 2) == 0 && find_relative_target(at) == NULL) {
        at = instruction_next_word(at);
    }
    return instruction_starts_with(instruction, "RUN") && strncmp(at, "--", 2) == 0;
}

static void put_newlines(FILE *out, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        (void)fputc('\n', out);
    }
}

char *mount_targets_resolve(const char *text, struct dockerfile_feature *unresolved)
{
    struct stages stages = {.directories = json_object()};
    char *instruction = malloc(strlen(text) + 1);
    char *result = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&result, &size);
    unsigned line = 0;
    bool resolved = true;

    FLY_CHECK(instruction != NULL && out != NULL);
    *unresolved = (struct dockerfile_feature){.name = "a relative --mount target"};
    while (resolved && *text != '\0') {
        const unsigned before = line;
        const char *rest = instruction_read(text, instruction, &line, &unresolved->line);
        if (instruction_starts_with(instruction, "FROM")) {
            begin_stage(&stages, instruction);
        } else if (instruction_starts_with(instruction, "WORKDIR")) {
            change_directory(&stages, instruction_next_word(instruction));
        }
        if (has_relative_target(instruction)) {
            resolved = stages.directory[0] != '\0';
            put_newlines(out, unresolved->line - before - 1);
            (void)fputs(put_targets(out, instruction, stages.directory), out);
            put_newlines(out, line - unresolved->line + 1);
        } else {
            (void)fwrite(text, 1, (size_t)(rest - text), out);
        }
        text = rest;
    }
    FLY_CHECK(fclose(out) == 0);
    json_decref(stages.directories);
    free(instruction);
    if (!resolved) {
        free(result);
        return NULL;
    }
    return result;
}

char *dockerfile_adapt(const char *text, unsigned version, struct dockerfile_feature *lack)
{
    if (dockerfile_find_unsupported(text, version, lack)) {
        return NULL;
    }
    return version < MOUNT_TARGETS_SINCE ? mount_targets_resolve(text, lack) : strdup(text);
}
