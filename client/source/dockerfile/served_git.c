#include "client/source/dockerfile/served_git.h"

#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

/* The patterns are for an instruction after `simplify`. */
#define WEB_ROOT "@(/var/www|/usr/share/nginx|/usr/share/caddy|/usr/local/apache2/htdocs)?(/*)"
#define COPY_ALL "@(COPY|ADD) *(--+([! ]) )@(.|./|/) "
#define FILE_SERVER "@(CMD|ENTRYPOINT) *@(php -S|http.server|http-server|file-server|httpd -f)*"

struct stage {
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

json_t *served_git_warning(const struct context *context, const char *text)
{
    struct stage stage = {0};
    char head[PATH_MAX];
    unsigned line = 0;
    unsigned first = 0;

    (void)snprintf(head, sizeof head, "%s/.git/HEAD", context->root);
    if (text == NULL || access(head, F_OK) != 0 || ignore_excludes(&context->ignore, ".git/HEAD")) {
        return NULL;
    }
    char *instruction = malloc(strlen(text) + 1);
    FLY_CHECK(instruction != NULL);
    while (*text != '\0') {
        text = instruction_read(text, instruction, &line, &first);
        text = instruction_skip_heredocs(instruction, text);
        simplify(instruction);
        take_instruction(&stage, instruction);
    }
    free(instruction);
    return stage.has_git && stage.serves_it
               ? json_string("warning: the Dockerfile copies .git into a web server's directory, "
                             "so visitors may be able to download the source and its history: add "
                             "the line .git to .flylightignore in the build context")
               : NULL;
}
