#include "proto/model/host/shell_commands.h"

#include <stdbool.h>
#include <string.h>

#include "proto/base/bytes.h"

enum token {
    TOKEN_END,
    TOKEN_WORD,
    TOKEN_JOIN,     /* &&, |, & or an opening parenthesis: a command follows */
    TOKEN_OR,       /* || */
    TOKEN_LIST_END, /* a semicolon or a newline */
};

enum position { AT_PROGRAM, AT_FIRST_ARGUMENT, AT_REST };

struct scanner {
    const char *at;
    struct shell_command *commands;
    size_t count;
    size_t list_start; /* the index of the current list's first command */
    bool conditional;  /* the current list is */
    size_t depth;      /* of conditional blocks */
    enum position position;
};

/* `words` has a space before and after each word. */
static bool is_one_of(const char *word, const char *words)
{
    const size_t size = strlen(word);

    for (const char *at = size > 0 ? strstr(words, word) : NULL; at != NULL;
         at = strstr(at + 1, word)) {
        if (at > words && at[-1] == ' ' && at[size] == ' ') {
            return true;
        }
    }
    return false;
}

static bool ends_word(const char *at, char previous)
{
    const bool redirects = *at == '&' && (previous == '>' || previous == '<');

    return !redirects && strchr(" \t\r\n;&|(", *at) != NULL;
}

static void read_word(struct scanner *s, char out[static SHELL_WORD_SIZE])
{
    size_t size = 0;
    char quote = '\0';
    char previous = '\0';

    while (*s->at != '\0' && (quote != '\0' || !ends_word(s->at, previous))) {
        char c = *s->at++;
        previous = c;
        if (quote != '\0' ? c == quote : c == '"' || c == '\'') {
            quote = (char)(quote != '\0' ? '\0' : c);
            continue;
        }
        if (c == '\\' && quote != '\'' && *s->at != '\0') {
            c = *s->at++;
        }
        if (size + 1 < SHELL_WORD_SIZE) {
            out[size++] = c;
        }
    }
    out[size] = '\0';
}

/* The text of a here-document is no script, so the scan ends there. */
static enum token next_token(struct scanner *s, char word[static SHELL_WORD_SIZE])
{
    s->at += strspn(s->at, " \t\r");
    while (strncmp(s->at, "\\\n", 2) == 0) {
        s->at += 2 + strspn(s->at + 2, " \t\r");
    }
    if (*s->at == '#') {
        s->at += strcspn(s->at, "\n");
    }
    if (*s->at == '\0' || strncmp(s->at, "<<", 2) == 0) {
        return TOKEN_END;
    }
    if (strncmp(s->at, "||", 2) == 0) {
        s->at += 2;
        return TOKEN_OR;
    }
    if (strchr(";\n&|(", *s->at) != NULL) {
        return strchr(";\n", *s->at++) != NULL ? TOKEN_LIST_END : TOKEN_JOIN;
    }
    read_word(s, word);
    return strstr(word, "<<") != NULL ? TOKEN_END : TOKEN_WORD;
}

static void take_program(struct scanner *s, const char *word)
{
    if (is_one_of(word, " exec env nice nohup then else do ! ") || word[0] == '-' ||
        strchr(word, '=') != NULL) {
        return;
    }
    s->position = AT_REST;
    if (is_one_of(word, " if case ")) {
        s->depth++;
    } else if (is_one_of(word, " fi esac } ")) {
        s->depth -= s->depth > 0 ? 1 : 0;
    } else if (is_one_of(word, " [ [[ test command which type hash ")) {
        s->conditional = true;
    } else if (s->depth == 0 && s->count < SHELL_COMMANDS_MAX) {
        struct shell_command *command = &s->commands[s->count++];
        (void)fly_copy_string(command->program, sizeof command->program, word);
        command->argument[0] = '\0';
        s->position = AT_FIRST_ARGUMENT;
    }
}

static void take_word(struct scanner *s, const char *word)
{
    if (strcmp(word, "{") == 0) {
        s->depth++;
        s->position = AT_PROGRAM;
    } else if (s->position == AT_PROGRAM) {
        take_program(s, word);
    } else if (s->position == AT_FIRST_ARGUMENT) {
        (void)fly_copy_string(s->commands[s->count - 1].argument, SHELL_WORD_SIZE, word);
        s->position = AT_REST;
    }
}

size_t shell_commands_find(const char *text, struct shell_command out[static SHELL_COMMANDS_MAX])
{
    struct scanner s = {.at = text, .commands = out};
    char word[SHELL_WORD_SIZE];

    for (enum token token = TOKEN_WORD; token != TOKEN_END;) {
        token = next_token(&s, word);
        if (token == TOKEN_WORD) {
            take_word(&s, word);
            continue;
        }
        s.position = AT_PROGRAM;
        s.conditional = s.conditional || token == TOKEN_OR;
        if (token == TOKEN_LIST_END || token == TOKEN_END) {
            s.count = s.conditional ? s.list_start : s.count;
            s.list_start = s.count;
            s.conditional = false;
        }
    }
    return s.count;
}
