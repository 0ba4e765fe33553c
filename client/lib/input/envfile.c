#include "client/lib/input/envfile.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/env.h"
#include "proto/wire/validate.h"

enum { EXPANDED_MAX = 4 << 20 }; /* all values together, since references can double each line */

static const char blanks[] = " \t";

struct reader {
    const struct envfile *file;
    json_t *variables;
    char *at;
    unsigned line; /* of `at` */
    struct fly_writer values;
    struct fly_bytes unquoted; /* the value on the previous line, if it had no quotes */
    struct fly_error problem;
};

static enum fly_status refuse(struct reader *r, const char *what)
{
    return fly_error_set(&r->problem, FLY_INVALID_ARGUMENT, "%s", what);
}

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BASE64 LOWER UPPER "0123456789+/"

enum { PEM_WIDTH = 64, MIME_WIDTH = 76, RANDOM_MIN = 20 };

/* Names and hexadecimal keys seldom have both cases. */
static bool is_base64(struct fly_bytes text)
{
    bool lower = false;
    bool upper = false;

    for (size_t i = 0; i < text.size; i++) {
        if (strchr(BASE64, text.data[i]) == NULL) {
            return false;
        }
        lower = lower || strchr(LOWER, text.data[i]) != NULL;
        upper = upper || strchr(UPPER, text.data[i]) != NULL;
    }
    return lower && upper;
}

bool envfile_continues(struct fly_bytes before, const char *text)
{
    const size_t size = strspn(text, BASE64);
    const size_t padding = strspn(text + size, "=");
    const bool random = is_base64((struct fly_bytes){.data = (const uint8_t *)text, .size = size});

    if (padding < 1 || padding > 2 || (size + padding) % 4 != 0 ||
        strchr("\r\n", text[size + padding]) == NULL) {
        return false;
    }
    if (before.size == 0) { /* the whole value follows a space or a line break */
        return random && padding == 2 && size >= RANDOM_MIN;
    }
    return (before.size == PEM_WIDTH || before.size == MIME_WIDTH) && is_base64(before) &&
           (random || padding == 2);
}

/* Cuts the line at its end, without trailing blanks. `at` is then on the next line. */
static void end_line(struct reader *r, char *line)
{
    char *end = line + strcspn(line, "\n");

    r->at = end + (*end == '\n');
    r->line += *end == '\n';
    while (end > line && strchr(" \t\r", end[-1]) != NULL) {
        end--;
    }
    *end = '\0';
}

static const char *find_outside(const struct reader *r, const char *name)
{
    const struct interpolation *compose = r->file->compose;

    return compose != NULL ? compose->find(compose->user, name, true) : r->file->environment(name);
}

static const char *find(void *user, const char *name, bool braces)
{
    const struct reader *r = user;
    const char *earlier =
        json_string_value(json_object_get(json_object_get(r->variables, name), "value"));
    const char *outside = find_outside(r, name);

    if (r->file->compose != NULL) {
        return outside != NULL ? outside : earlier;
    }
    return earlier != NULL || !braces ? earlier : outside;
}

static void report_unset(void *user, const char *name, bool braces)
{
    const struct reader *r = user;

    r->file->compose->unset(r->file->compose->user, name, braces);
}

static bool is_secret(void *user, const char *name)
{
    const struct reader *r = user;

    return r->file->compose->is_secret(r->file->compose->user, name);
}

static enum fly_status put_reference(struct reader *r, const char **at)
{
    struct fly_error cause;
    const struct interpolation *compose = r->file->compose;
    const struct interpolation with = {find, r, compose != NULL ? report_unset : NULL,
                                       compose != NULL && compose->is_secret != NULL ? is_secret
                                                                                     : NULL};
    const bool braces = (*at)[1] == '{';
    const enum fly_status status = interpolate(&with, at, &r->values, &cause);

    if (status == FLY_NOT_FOUND && !braces) { /* the name is probably the rest of a password */
        return refuse(r, "the name after a $ is not set: set it on an earlier line, or use single "
                         "quotes for a literal $");
    }
    return status == FLY_OK
               ? FLY_OK
               : fly_error_set(
                     &r->problem, FLY_INVALID_ARGUMENT, "%.120s%s", cause.text,
                     status == FLY_NOT_FOUND
                         ? ": set it on an earlier line, or use single quotes for a literal $"
                         : "");
}

/* `quote` is the character around the text, or NUL. */
static enum fly_status put_value(struct reader *r, const char *text, char quote)
{
    static const char letters[] = "nrt\"\\$`";
    static const char means[] = "\n\r\t\"\\$`";
    enum fly_status status = FLY_OK;

    while (status == FLY_OK && *text != '\0') {
        const bool expands = quote != '\'';
        const char *letter =
            expands && text[0] == '\\' && text[1] != '\0' && (quote == '"' || text[1] == '$')
                ? strchr(letters, text[1])
                : NULL;
        if (letter != NULL) {
            fly_put_u8(&r->values, (uint8_t)means[letter - letters]);
            text += 2;
        } else if (expands && interpolate_begins(text)) {
            status = put_reference(r, &text);
        } else if (r->file->compose != NULL && strncmp(text, expands ? "$$" : "\\'", 2) == 0) {
            fly_put_u8(&r->values, (uint8_t)text[1]);
            text += 2;
        } else if (expands && r->file->compose == NULL &&
                   (*text == '`' || (*text == '$' && strspn(text + 1, "$(") > 0))) {
            status = refuse(r, "programs disagree about `, $( and $$: put single quotes around the "
                               "value to keep it unchanged");
        } else {
            text += strncmp(text, "\r\n", 2) == 0;
            fly_put_u8(&r->values, (uint8_t)*text++);
        }
    }
    return status;
}

/* `value` begins right after the equals sign. */
static enum fly_status read_plain(struct reader *r, char *value)
{
    size_t size = 0;

    end_line(r, value);
    for (size_t i = 0; value[i] != '\0' && (value[i] != '#' || size == i); i++) {
        size = strchr(blanks, value[i]) == NULL ? i + 1 : size;
    }
    value[size] = '\0';
    return put_value(r, value + strspn(value, blanks), '\0');
}

static enum fly_status read_quoted(struct reader *r, char *value)
{
    const char quote = *value++;
    char *end = value;

    for (; *end != quote; end++) {
        end += (quote == '"' || r->file->compose != NULL) && end[0] == '\\' && end[1] != '\0';
        if (*end == '\0') {
            return refuse(r, "missing closing quote");
        }
        r->line += *end == '\n';
    }
    *end++ = '\0';
    end_line(r, end);
    const size_t gap = strspn(end, blanks);
    if (end[gap] != '\0' && (gap == 0 || end[gap] != '#')) {
        return refuse(r, "unexpected text after the closing quote");
    }
    return put_value(r, value, quote);
}

/* `rest` follows the name, which may be a part of a secret until the line is known to be valid. */
static enum fly_status read_value(struct reader *r, const char *name, char *rest,
                                  const char **shown)
{
    char *sign = rest + strspn(rest, " \t\r");
    const char separator = *sign == ':' && r->file->compose != NULL ? (char)'=' : *sign;
    const char *inherited = NULL;

    if (separator != '=') {
        end_line(r, rest);
    }
    *rest = '\0';
    if (separator == '\n' || separator == '\0' || separator == '#') {
        inherited = find_outside(r, name);
        if (inherited == NULL && r->file->compose != NULL) {
            return FLY_OK;
        }
    }
    if (separator != '=' && inherited == NULL) {
        return refuse(r,
                      r->file->pasted
                          ? "a line must be NAME=VALUE"
                          : "a line must be NAME=VALUE, or the name of a variable of your shell");
    }
    if (env_check_syntax(name, &r->problem) != FLY_OK) {
        const bool padding = separator == '=' && strchr("=\r\n", sign[1]) != NULL;
        return padding ? refuse(r, "invalid name: put quotes around a value that has several lines")
                       : FLY_INVALID_ARGUMENT;
    }
    *shown = name;
    if (inherited != NULL) {
        fly_put_bytes(&r->values, inherited, strlen(inherited));
        return FLY_OK;
    }
    char *value = sign + 1 + strspn(sign + 1, blanks);
    if (*value == '"' || *value == '\'') {
        return read_quoted(r, value);
    }
    const size_t begin = r->values.size;
    const enum fly_status status = read_plain(r, sign + 1);
    r->unquoted =
        (struct fly_bytes){.data = r->values.data + begin, .size = r->values.size - begin};
    return status;
}

static enum fly_status read_variable(struct reader *r, char *name, struct fly_error *error)
{
    const unsigned line = r->line;
    const size_t begin = r->values.size;
    const char *line_word = r->file->pasted ? " line " : "";
    const char *shown = "";

    if (r->file->compose == NULL && r->unquoted.data != NULL &&
        envfile_continues(r->unquoted, name)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%s:%s%u: this line seems to continue the value above it: put quotes "
                             "around that value",
                             r->file->path, line_word, line);
    }
    r->unquoted.data = NULL;
    if (r->file->line != NULL) {
        *r->file->line = line;
    }
    if (strncmp(name, "export", 6) == 0 && strspn(name + 6, blanks) > 0) {
        name += 6 + strspn(name + 6, blanks);
    }
    const size_t size = strcspn(name, r->file->compose != NULL ? ":= \t\r\n" : "= \t\r\n");
    enum fly_status status = read_value(r, name, name + size, &shown);
    if (status == FLY_OK && shown != name) {
        return FLY_OK; /* the line was skipped */
    }
    if (status == FLY_OK && r->values.failed) {
        status = refuse(r, "the values expand to more than 4 MiB");
    }
    json_t *value = json_stringn((const char *)r->values.data + begin, r->values.size - begin);
    if (status == FLY_OK && value == NULL) {
        status = refuse(r, "a variable of your shell is not valid UTF-8");
    }
    if (status != FLY_OK) {
        json_decref(value);
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s:%s%u: %.64s%s%s", r->file->path,
                             line_word, line, shown, shown[0] != '\0' ? ": " : "", r->problem.text);
    }
    json_t *replaces = json_object_get(json_object_get(r->variables, name), "line");
    FLY_CHECK(json_object_set_new(r->variables, name,
                                  json_pack("{s:o,s:i,s:O*}", "value", value, "line", (int)line,
                                            "replaces", replaces)) == 0);
    return FLY_OK;
}

json_t *envfile_read(const struct envfile *file, struct fly_error *error)
{
    static const char mark[] = "\xef\xbb\xbf"; /* some editors begin UTF-8 with it */
    struct reader r = {.file = file, .at = file->text, .line = 1};
    enum fly_status status = FLY_OK;

    if (strlen(file->text) != file->size ||
        !validate_utf8((const uint8_t *)file->text, file->size)) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT,
                            "%s is not valid UTF-8: save the file as UTF-8", file->path);
        return NULL;
    }
    r.at += strncmp(r.at, mark, sizeof mark - 1) == 0 ? sizeof mark - 1 : 0;
    r.variables = json_object();
    r.values = fly_writer_over(malloc(EXPANDED_MAX), EXPANDED_MAX);
    FLY_CHECK(r.variables != NULL && r.values.data != NULL);
    while (status == FLY_OK && *r.at != '\0') {
        char *line = r.at + strspn(r.at, " \t\r");
        if (*line != '\n' && *line != '#' && *line != '\0') {
            status = read_variable(&r, line, error);
        } else {
            r.unquoted.data = NULL;
            end_line(&r, line);
        }
    }
    free(r.values.data);
    if (status != FLY_OK) {
        json_decref(r.variables);
        return NULL;
    }
    return r.variables;
}

bool envfile_is_skipped(const char *name)
{
    return strcmp(name, "PORT") == 0 || strncmp(name, "FLY_", 4) == 0;
}
