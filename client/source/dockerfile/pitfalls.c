#include "client/source/dockerfile/pitfalls.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* The patterns are for an instruction after `simplify`. */
#define COPY "@(COPY|ADD) *(--+([! ]) )"
#define COPY_ALL COPY "@(.|./|/) "
#define FILE_SERVER "@(CMD|ENTRYPOINT) *@(php -S|http.server|http-server|file-server|httpd -f)*"

enum { NAME_SIZE = 64 };

struct stage {
    char name[NAME_SIZE];
    const char *unbuilt; /* a directory of build results that it copies, and the source lacks */
    bool works_in_web_root;
    bool has_git;
    bool serves_it;
};

static bool matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, FNM_EXTMATCH | FNM_CASEFOLD) == 0;
}

/* Leaves the words of either the JSON or the shell form, with one space between them. */
static void simplify(char *instruction)
{
    static const char separators[] = INSTRUCTION_BLANKS "[],\"";
    char *out = instruction;

    for (const char *at = instruction; *at != '\0'; at++) {
        if (strchr(separators, *at) == NULL) {
            *out++ = *at;
        } else if (out > instruction && strchr(separators, at[1]) == NULL) {
            *out++ = ' ';
        }
    }
    *out = '\0';
}

static void take_instruction(struct stage *stage, const char *words)
{
    if (matches("FROM *", words)) {
        *stage = (struct stage){.works_in_web_root = matches("*php:*apache*", words)};
        if (matches("* AS *", words)) {
            (void)fly_copy_string(stage->name, sizeof stage->name, strrchr(words, ' ') + 1);
        }
    } else if (matches("WORKDIR /*", words)) {
        stage->works_in_web_root = matches("WORKDIR " WEB_ROOT, words);
    } else if (matches(COPY_ALL "*", words) && strstr(words, "--from=") == NULL) {
        const char *to = strrchr(words, ' ') + 1;
        stage->has_git = true;
        stage->serves_it |= to[0] == '/' ? matches(WEB_ROOT, to) : stage->works_in_web_root;
    } else if (matches("RUN *rm *.git", words) || matches("RUN *rm *.git[ /;*]*", words)) {
        stage->has_git = false;
    } else if (matches(FILE_SERVER, words)) {
        stage->serves_it = true;
    }
}

static bool has(const struct context *context, const char *name)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", context->root, name);
    return access(path, F_OK) == 0;
}

static void find_unbuilt(struct stage *stage, const struct context *context, const char *words)
{
    static const char *const results[] = {"dist", "build", "out", "target", ".output", "_site"};
    char pattern[2 * NAME_SIZE];

    for (size_t i = 0; strstr(words, "--from=") == NULL && i < FLY_ARRAY_COUNT(results); i++) {
        (void)snprintf(pattern, sizeof pattern, COPY "?(./)%s[ /]*", results[i]);
        if (matches(pattern, words) && !has(context, results[i])) {
            stage->unbuilt = results[i];
        }
    }
}

static void note_files(const struct stage *stage, const struct context *context, json_t *notes)
{
    if (stage->has_git && stage->serves_it && has(context, ".git/HEAD") &&
        !ignore_excludes(&context->ignore, ".git/HEAD")) {
        (void)json_array_append_new(
            notes,
            json_string("warning: the Dockerfile copies .git into a web server's directory, "
                        "so visitors may be able to download the source and its history: add "
                        "the line .git to .flylightignore in the build context"));
    }
    if (stage->unbuilt != NULL) {
        (void)json_array_append_new(
            notes,
            json_sprintf(
                "warning: the Dockerfile copies %s, which the source lacks: run the project's "
                "own build first; a deploy from git also needs `git add -f %s` and a commit",
                stage->unbuilt, stage->unbuilt));
    }
}

void dockerfile_note_pitfalls(const struct context *context, const char *text, const char *target,
                              json_t *notes)
{
    struct stage stage = {0};
    char production[NAME_SIZE] = "";
    unsigned line = 0;
    unsigned first = 0;

    if (text == NULL) {
        return;
    }
    char *words = malloc(strlen(text) + 1);
    FLY_CHECK(words != NULL);
    while (*text != '\0') {
        text = instruction_read(text, words, &line, &first);
        text = instruction_skip_heredocs(words, text);
        simplify(words);
        if (matches("FROM *", words) && target != NULL && target[0] != '\0' &&
            strcasecmp(stage.name, target) == 0) {
            break;
        }
        take_instruction(&stage, words);
        find_unbuilt(&stage, context, words);
        if (matches("@(prod|production|release|runtime|runner|final)", stage.name)) {
            memcpy(production, stage.name, sizeof production);
        }
    }
    free(words);
    note_files(&stage, context, notes);
    if (target == NULL && production[0] != '\0' &&
        matches("@(dev|develop|development|debug|test|tests|testing)", stage.name)) {
        (void)json_array_append_new(
            notes, json_sprintf(
                       "warning: this deploy builds the Dockerfile's last stage, %s; to build the "
                       "app for real use, deploy with --build-target %s",
                       stage.name, production));
    }
}

bool dockerfile_may_use_source(const char *text)
{
    char *words = malloc(strlen(text) + 1);
    unsigned line = 0;
    unsigned first = 0;
    bool uses = false;

    FLY_CHECK(words != NULL);
    while (*text != '\0' && !uses) {
        text = instruction_read(text, words, &line, &first);
        text = instruction_skip_heredocs(words, text);
        simplify(words);
        uses = (matches(COPY "*", words) && strstr(words, "--from=") == NULL) ||
               matches("@(RUN *--mount=*|*onbuild*)", words);
    }
    free(words);
    return uses;
}
