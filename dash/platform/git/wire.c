#include "dash/platform/git/wire.h"

#include <stdarg.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/id.h"

#define NO_OBJECT "0000000000000000000000000000000000000000"
#define FLUSH "0000"

enum {
    LENGTH_SIZE = 4,
    ID_SIZE = sizeof NO_OBJECT - 1,
    REF_AT = 2 * (ID_SIZE + 1), /* in "OLD NEW REF" */
    REF_MAX = 1024,
    TEXT_SIZE = 2048,
    BAND_NONE = 0,
    BAND_DATA = 1,
    BAND_MESSAGE = 2,
};

/* --- reading --- */

struct command {
    struct fly_bytes ref; /* empty: the line is no command */
    struct fly_bytes capabilities;
    bool deletes;
};

static bool begins_with(struct fly_bytes text, const char *prefix)
{
    return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

static bool equals(struct fly_bytes text, const char *word)
{
    return text.size == strlen(word) && begins_with(text, word);
}

static bool lists(struct fly_bytes words, const char *word)
{
    for (size_t at = 0, size = 0; at < words.size; at += size + 1) {
        const uint8_t *space = memchr(words.data + at, ' ', words.size - at);
        size = space != NULL ? (size_t)(space - words.data) - at : words.size - at;
        if (equals((struct fly_bytes){words.data + at, size}, word)) {
            return true;
        }
    }
    return false;
}

/* Reads the line at *at without its newline, and moves on. A flush has no `data`. */
static enum git_parse next_line(struct fly_bytes body, size_t *at, struct fly_bytes *line)
{
    uint8_t digits[2];

    if (body.size - *at < LENGTH_SIZE) {
        return GIT_PARSE_MORE;
    }
    if (!fly_hex_decode((const char *)body.data + *at, LENGTH_SIZE, digits, sizeof digits)) {
        return GIT_PARSE_INVALID;
    }
    const size_t size = (size_t)digits[0] << 8 | digits[1];
    if (size == 0) {
        *line = (struct fly_bytes){0};
        *at += LENGTH_SIZE;
        return GIT_PARSE_DONE;
    }
    if (size <= LENGTH_SIZE) {
        return GIT_PARSE_INVALID;
    }
    if (size > body.size - *at) {
        return GIT_PARSE_MORE;
    }
    *line = (struct fly_bytes){body.data + *at + LENGTH_SIZE, size - LENGTH_SIZE};
    line->size -= line->data[line->size - 1] == '\n';
    *at += size;
    return GIT_PARSE_DONE;
}

static struct command command_of(struct fly_bytes line)
{
    const uint8_t *nul = memchr(line.data, '\0', line.size);
    const size_t end = nul != NULL ? (size_t)(nul - line.data) : line.size;
    struct command command = {0};

    if (end <= REF_AT || end - REF_AT > REF_MAX || line.data[ID_SIZE] != ' ' ||
        line.data[REF_AT - 1] != ' ') {
        return command;
    }
    command.ref = (struct fly_bytes){line.data + REF_AT, end - REF_AT};
    command.deletes = memcmp(line.data + ID_SIZE + 1, NO_OBJECT, ID_SIZE) == 0;
    if (nul != NULL) {
        command.capabilities = (struct fly_bytes){nul + 1, line.size - end - 1};
    }
    return command;
}

/* git's settings can add tags to any push, so tags beside the branch are no reason to refuse. */
static void judge(const struct command *command, struct git_commands *out)
{
    const char *branch = equals(command->ref, "refs/heads/main")     ? "main"
                         : equals(command->ref, "refs/heads/master") ? "master"
                                                                     : NULL;

    if (command->deletes) {
        out->refusal = "a push deletes nothing: destroy an app in the dashboard, or with flyrpc "
                       "apps destroy";
    } else if (begins_with(command->ref, "refs/tags/")) {
        out->tags++;
    } else if (branch == NULL) {
        out->refusal = "only main or master deploys: to deploy another branch, push BRANCH:main";
    } else if (out->branch != NULL) {
        out->refusal = "push either main or master, not both";
    } else {
        out->branch = branch;
    }
}

enum git_parse git_commands_read(struct fly_bytes body, struct git_commands *out)
{
    struct fly_bytes line = {0};
    enum git_parse parse = GIT_PARSE_DONE;

    *out = (struct git_commands){0};
    while ((parse = next_line(body, &out->size, &line)) == GIT_PARSE_DONE && line.data != NULL) {
        if (begins_with(line, "shallow ")) {
            continue;
        }
        const struct command command = command_of(line);
        if (command.ref.size == 0 ||
            (out->count == 0 && !lists(command.capabilities, "report-status"))) {
            return GIT_PARSE_INVALID;
        }
        if (out->count++ == 0) {
            out->sideband = lists(command.capabilities, "side-band-64k");
        }
        judge(&command, out);
    }
    if (out->refusal != NULL) {
        out->branch = NULL;
    } else if (out->branch == NULL) {
        out->refusal = "a tag does not deploy: to deploy its commit, push 'TAG^{commit}:main'";
    }
    return parse;
}

/* --- writing --- */

static void put_line(FILE *out, int band, const char *text, size_t size)
{
    (void)fprintf(out, "%04zx", size + LENGTH_SIZE + (band != BAND_NONE ? 1U : 0U));
    if (band != BAND_NONE) {
        (void)fputc(band, out);
    }
    (void)fwrite(text, 1, size, out);
}

/* The branches are listed without a commit. So git sends all objects, also for a commit that it has
 * pushed before, and can still resolve "HEAD:main" from a detached HEAD. git then cannot tell
 * whether the push is a fast-forward, so the worker checks that (client/worker/push.h). */
void git_put_advertisement(FILE *out)
{
    static const char service[] = "# service=git-receive-pack\n";
    static const char first[] = NO_OBJECT " refs/heads/main\0report-status side-band-64k "
                                          "delete-refs atomic ofs-delta push-options "
                                          "object-format=sha1\n";
    static const char second[] = NO_OBJECT " refs/heads/master\n";

    put_line(out, BAND_NONE, service, sizeof service - 1);
    (void)fputs(FLUSH, out);
    put_line(out, BAND_NONE, first, sizeof first - 1);
    put_line(out, BAND_NONE, second, sizeof second - 1);
    (void)fputs(FLUSH, out);
}

void git_put_message(FILE *out, const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list values;

    va_start(values, format);
    (void)vsnprintf(text, sizeof text, format, values);
    va_end(values);
    const size_t size = strlen(text);
    text[size] = '\n';
    put_line(out, BAND_MESSAGE, text, size + 1);
}

void git_put_keepalive(FILE *out)
{
    put_line(out, BAND_DATA, "", 0);
}

/* With a sideband, each line of the report is wrapped in another one. */
static void put_status(FILE *out, bool sideband, const char *text)
{
    if (sideband) {
        (void)fprintf(out, "%04zx%c", (size_t)2 * LENGTH_SIZE + 1 + strlen(text), BAND_DATA);
    }
    put_line(out, BAND_NONE, text, strlen(text));
}

void git_put_report(FILE *out, struct fly_bytes body, bool sideband, const char *failure)
{
    struct fly_bytes line = {0};
    char text[TEXT_SIZE];
    size_t at = 0;

    put_status(out, sideband, "unpack ok\n");
    while (next_line(body, &at, &line) == GIT_PARSE_DONE && line.data != NULL) {
        if (!begins_with(line, "shallow ")) {
            const struct fly_bytes ref = command_of(line).ref;
            FLY_CHECK(ref.size > 0);
            (void)snprintf(text, sizeof text, "%s %.*s%s%.200s\n", failure != NULL ? "ng" : "ok",
                           (int)ref.size, (const char *)ref.data, failure != NULL ? " " : "",
                           failure != NULL ? failure : "");
            put_status(out, sideband, text);
        }
    }
    if (sideband) {
        put_line(out, BAND_DATA, FLUSH, LENGTH_SIZE);
    }
    (void)fputs(FLUSH, out);
}
