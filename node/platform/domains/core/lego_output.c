#include "node/platform/domains/core/lego_output.h"

#include <stdbool.h>
#include <string.h>

#include "proto/base/check.h"

enum { SECRET_MIN = 4 }; /* a shorter value would garble ordinary words */

static const char time_pattern[] = "0000/00/00 00:00:00 ";

/* Words that say nothing to a user. */
static const char *const prefixes[] = {"[INFO]", "[WARN]", "Could not obtain certificates:",
                                       "error: one or more domains had a problem:", "acme: "};

static bool begins_with_time(const char *line)
{
    for (size_t i = 0; time_pattern[i] != '\0'; i++) {
        if (time_pattern[i] == '0' ? line[i] < '0' || line[i] > '9' : line[i] != time_pattern[i]) {
            return false;
        }
    }
    return true;
}

/* A message may have several lines. */
static const char *find_last(const char *log)
{
    const char *last = log;

    for (const char *line = log; *line != '\0';) {
        last = begins_with_time(line) ? line + sizeof time_pattern - 1 : last;
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
    return last;
}

/* Skips the prefixes, and the domain in brackets. */
static const char *skip_prefixes(const char *text)
{
    for (const char *before = NULL; before != text;) {
        before = text;
        text += strspn(text, " \t\n");
        for (size_t i = 0; i < FLY_ARRAY_COUNT(prefixes); i++) {
            text += strncmp(text, prefixes[i], strlen(prefixes[i])) == 0 ? strlen(prefixes[i]) : 0;
        }
        const size_t size = strcspn(text, " ]");
        text += text[0] == '[' && text[size] == ']' ? size + 1 : 0;
    }
    return text;
}

/* How many bytes at `text` must be hidden. */
static size_t secret_size(const char *text, char *const *env, size_t env_count)
{
    size_t longest = text[0] == '?' ? strcspn(text, " \t\n\"]") : 0;

    longest = longest > 1 ? longest : 0;
    for (size_t i = 0; i < env_count; i++) {
        const char *value = env[i] + strcspn(env[i], "=");
        value += *value == '=';
        const size_t size = strlen(value);
        if (size >= SECRET_MIN && size > longest && strncmp(text, value, size) == 0) {
            longest = size;
        }
    }
    return longest;
}

void lego_last_message(const char *log, char *const *env, size_t env_count, char *out, size_t max)
{
    static const char hidden[] = "***";
    const char *text = skip_prefixes(find_last(log));
    size_t used = 0;

    while (*text != '\0' && used + sizeof hidden < max) {
        const size_t secret = secret_size(text, env, env_count);
        const size_t blanks = strspn(text, " \t\r\n");
        if (secret > 0) {
            memcpy(out + used, hidden, sizeof hidden - 1);
            used += sizeof hidden - 1;
            text += secret;
        } else if (blanks > 0) {
            text += blanks;
            out[used] = ' ';
            used += *text != '\0';
        } else {
            out[used++] = (char)(*text > ' ' && *text <= '~' ? *text : '?');
            text++;
        }
    }
    out[used] = '\0';
}
