#include "client/source/dockerfile/features.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/dockerfile/instruction.h"
#include "proto/base/check.h"

enum { HEREDOC_SINCE = 133, NEVER = INT_MAX };

static const char blanks[] = INSTRUCTION_BLANKS;

static const struct {
    const char *instruction;
    const char *flag;
    unsigned since; /* the first version of buildah that supports it */
} flags[] = {
    {"COPY", "--link", 141},          {"ADD", "--link", 141},
    {"COPY", "--parents", 140},       {"COPY", "--exclude", 138},
    {"ADD", "--exclude", 138},        {"ADD", "--checksum", 133},
    {"ADD", "--keep-git-dir", NEVER}, {"ADD", "--unpack", NEVER},
    {"RUN", "--security", NEVER},     {"RUN", "--device", NEVER},
    {"RUN", "--network", 130},        {"HEALTHCHECK", "--start-interval", 137},
};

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
    for (const char *at = instruction_next_word(text); strncmp(at, "--", 2) == 0;
         at = instruction_next_word(at)) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(flags); i++) {
            if (version < flags[i].since && instruction_starts_with(text, flags[i].instruction) &&
                instruction_starts_with(at, flags[i].flag)) {
                (void)snprintf(out->name, sizeof out->name, "%s %s", flags[i].instruction,
                               flags[i].flag);
                return true;
            }
        }
    }
    if (version < HEREDOC_SINCE && has_heredoc(text) &&
        (instruction_starts_with(text, "RUN") || instruction_starts_with(text, "COPY") ||
         instruction_starts_with(text, "ADD"))) {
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
    const char *at = instruction_next_word(text);

    (void)version;
    for (; strncmp(at, "--", 2) == 0; at = instruction_next_word(at)) {
        const char *from = memmem(at, strcspn(at, blanks), "from=", strlen("from="));
        if (from != NULL && is_local(from + strlen("from="), out)) {
            return true;
        }
    }
    return instruction_starts_with(text, "FROM") && is_local(at, out);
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
        text = instruction_read(text, instruction, &line, &out->line);
        found = check(instruction, version, out);
    }
    free(instruction);
    return found;
}

bool dockerfile_find_unsupported(const char *text, unsigned version, struct dockerfile_feature *out)
{
    return find(text, version, check_instruction, out);
}

unsigned dockerfile_parse_version(const char *text)
{
    char *end = NULL;
    const unsigned long major = strtoul(text + strcspn(text, "0123456789"), &end, 10);

    return *end == '.' ? (unsigned)(major * 100 + strtoul(end + 1, NULL, 10)) : 0;
}

bool dockerfile_find_local_image(const char *text, struct dockerfile_feature *out)
{
    return find(text, 0, names_local_image, out);
}
