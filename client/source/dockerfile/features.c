#include "client/source/dockerfile/features.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/check.h"

enum { HEREDOC_SINCE = 133, NEVER = INT_MAX };

static const char blanks[] = " \t\r";

static const struct {
    const char *instruction;
    const char *flag;
    unsigned since; /* the first version of buildah that supports it */
} flags[] = {
    {"COPY", "--link", 141},          {"ADD", "--link", 141},     {"COPY", "--parents", 140},
    {"COPY", "--exclude", 138},       {"ADD", "--exclude", 138},  {"ADD", "--checksum", 133},
    {"ADD", "--keep-git-dir", NEVER}, {"ADD", "--unpack", NEVER}, {"RUN", "--security", NEVER},
    {"RUN", "--device", NEVER},
};

/* Joins the lines of one instruction into `out`, without comments. Returns the remaining text. */
static const char *read_instruction(const char *text, char *out, unsigned *line, unsigned *first)
{
    size_t used = 0;
    bool continues = true;

    while (continues && *text != '\0') {
        const char *start = text + strspn(text, blanks);
        const char *end = strchrnul(text, '\n');
        const char *from = used == 0 ? start : text;
        text = *end != '\0' ? end + 1 : end;
        ++*line;
        if (start == end || *start == '#') {
            continue;
        }
        *first = used == 0 ? *line : *first;
        while (strchr(blanks, end[-1]) != NULL) {
            end--;
        }
        continues = end[-1] == '\\';
        const size_t size = (size_t)(end - from) - (continues ? 1 : 0);
        memcpy(out + used, from, size);
        used += size;
    }
    out[used] = '\0';
    return text;
}

static bool starts_with_word(const char *text, const char *word)
{
    const size_t size = strlen(word);

    return strncasecmp(text, word, size) == 0 && strchr(" \t=", text[size]) != NULL;
}

static const char *next_word(const char *text)
{
    text += strcspn(text, blanks);
    return text + strspn(text, blanks);
}

/* An unquoted word such as <<EOF, <<-"EOF" or 3<<EOF. */
static bool has_heredoc(const char *text)
{
    char quote = '\0';

    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '\\' && quote != '\'' && at[1] != '\0') {
            at++;
        } else if (quote != '\0') {
            quote = *at == quote ? '\0' : quote;
        } else if (*at == '"' || *at == '\'') {
            quote = *at;
        } else if (strchr(blanks, *at) != NULL) {
            const char *word = at + 1 + strspn(at + 1, "0123456789");
            if (strncmp(word, "<<", 2) == 0 && (isalpha((unsigned char)word[2]) ||
                                                (word[2] != '\0' && strchr("-_\"'", word[2])))) {
                return true;
            }
        }
    }
    return false;
}

static bool check_instruction(const char *text, unsigned version, struct dockerfile_feature *out)
{
    for (const char *at = next_word(text); strncmp(at, "--", 2) == 0; at = next_word(at)) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(flags); i++) {
            if (version < flags[i].since && starts_with_word(text, flags[i].instruction) &&
                starts_with_word(at, flags[i].flag)) {
                (void)snprintf(out->name, sizeof out->name, "%s %s", flags[i].instruction,
                               flags[i].flag);
                return true;
            }
        }
    }
    if (version < HEREDOC_SINCE && has_heredoc(text) &&
        (starts_with_word(text, "RUN") || starts_with_word(text, "COPY") ||
         starts_with_word(text, "ADD"))) {
        (void)snprintf(out->name, sizeof out->name, "heredocs (<<)");
        return true;
    }
    return false;
}

const char *const dockerfile_local_transports[] = {"containers-storage",
                                                   "dir",
                                                   "docker-archive",
                                                   "docker-daemon",
                                                   "oci",
                                                   "oci-archive",
                                                   "ostree",
                                                   "sif",
                                                   "tarball",
                                                   NULL};

static bool is_local(const char *image, struct dockerfile_feature *out)
{
    image += strspn(image, "\"'");
    for (const char *const *name = dockerfile_local_transports; *name != NULL; name++) {
        if (strncmp(image, *name, strlen(*name)) == 0 && image[strlen(*name)] == ':') {
            (void)snprintf(out->name, sizeof out->name, "%s:", *name);
            return true;
        }
    }
    return false;
}

static bool names_local_image(const char *text, unsigned version, struct dockerfile_feature *out)
{
    const char *at = next_word(text);

    (void)version;
    for (; strncmp(at, "--", 2) == 0; at = next_word(at)) {
        const char *from = memmem(at, strcspn(at, blanks), "from=", strlen("from="));
        if (from != NULL && is_local(from + strlen("from="), out)) {
            return true;
        }
    }
    return starts_with_word(text, "FROM") && is_local(at, out);
}

static bool find(const char *text, unsigned version,
                 bool (*check)(const char *, unsigned, struct dockerfile_feature *),
                 struct dockerfile_feature *out)
{
    char *instruction = malloc(strlen(text) + 1);
    unsigned line = 0;
    bool found = false;

    FLY_CHECK(instruction != NULL);
    *out = (struct dockerfile_feature){.line = 0};
    while (!found && *text != '\0') {
        text = read_instruction(text, instruction, &line, &out->line);
        found = check(instruction, version, out);
    }
    free(instruction);
    return found;
}

bool dockerfile_find_unsupported(const char *text, unsigned version, struct dockerfile_feature *out)
{
    return find(text, version, check_instruction, out);
}

bool dockerfile_find_local_image(const char *text, struct dockerfile_feature *out)
{
    return find(text, 0, names_local_image, out);
}
