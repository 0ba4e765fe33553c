#include "client/lib/input/envfile.h"

#include <stdbool.h>
#include <string.h>

#include "proto/model/env.h"
#include "proto/wire/validate.h"

static const char blanks[] = " \t";

enum fly_status envfile_init(struct envfile *file, const char *path, char *text, size_t size,
                             struct fly_error *error)
{
    static const char mark[] = "\xef\xbb\xbf"; /* some editors begin UTF-8 with it */

    *file = (struct envfile){.path = path, .at = text, .line = 1};
    if (strlen(text) != size || !validate_utf8((const uint8_t *)text, size)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "%s is not valid UTF-8: save the file as UTF-8", path);
    }
    file->at += strncmp(text, mark, sizeof mark - 1) == 0 ? sizeof mark - 1 : 0;
    return FLY_OK;
}

static enum fly_status refuse(const struct envfile *file, unsigned line, const char *name,
                              const char *what, struct fly_error *error)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s:%u: %.64s%s%s", file->path, line, name,
                         name[0] != '\0' ? ": " : "", what);
}

/* The end of the line without its blanks, which is cut there; `at` is then on the next one. */
static void end_line(struct envfile *file, char *line)
{
    size_t size = strcspn(line, "\n");
    char *end = line + size;

    file->at = end + (*end == '\n');
    file->line += *end == '\n';
    while (end > line && strchr(" \t\r", end[-1]) != NULL) {
        end--;
    }
    *end = '\0';
}

/* What a shell would do to it without quotes, and others do not. */
static enum fly_status read_plain(struct envfile *file, const char *name, char *value,
                                  struct fly_error *error)
{
    unsigned line = file->line;
    bool blank = value[0] != '\0' && strchr(blanks, value[0]) != NULL;

    end_line(file, value);
    if (blank && value[0] != '\0') {
        return refuse(file, line, name,
                      "ambiguous space after =: remove the space, or put quotes around the value",
                      error);
    }
    if (strpbrk(value, "$`\\'\"") != NULL) {
        return refuse(file, line, name,
                      "shells and Docker interpret $, `, \\ and quotes differently: put single "
                      "quotes around the value",
                      error);
    }
    if (strstr(value, " #") != NULL || strstr(value, "\t#") != NULL) {
        return refuse(
            file, line, name,
            "ambiguous #: move the comment to its own line, or put quotes around the value", error);
    }
    return FLY_OK;
}

/* Up to the closing quote, on whatever line that is. */
static enum fly_status read_quoted(struct envfile *file, const char *name, char *value,
                                   struct fly_error *error)
{
    const char quote = value[0];
    unsigned line = file->line;
    char *from = value + 1;
    char *to = value;

    for (; *from != quote; from++) {
        bool escape = quote == '"' && *from == '\\';
        if (*from == '\0') {
            return refuse(file, line, name, "missing closing quote", error);
        }
        if (escape && from[1] != '\0' && strchr("\"\\$`", from[1]) != NULL) {
            from++;
        } else if (quote == '"' && strchr("$`\\", *from) != NULL) {
            return refuse(file, file->line, name,
                          "$, ` and \\ are ambiguous in double quotes: use single quotes, which "
                          "can contain literal line breaks",
                          error);
        }
        file->line += *from == '\n';
        if (*from != '\r' || from[1] != '\n') {
            *to++ = *from;
        }
    }
    line = file->line;
    char *rest = from + 1;
    end_line(file, rest);
    size_t gap = strspn(rest, blanks);
    if (rest[gap] != '\0' && (gap == 0 || rest[gap] != '#')) {
        return refuse(file, line, name, "unexpected text after the closing quote", error);
    }
    *to = '\0';
    return FLY_OK;
}

static enum fly_status read_variable(struct envfile *file, char *name, struct envfile_variable *out,
                                     struct fly_error *error)
{
    struct fly_error wrong;
    unsigned line = file->line;

    if (strncmp(name, "export", 6) == 0 && name[6] != '\0' && strchr(blanks, name[6]) != NULL) {
        name += 6 + strspn(name + 6, blanks);
    }
    char *end = name + strcspn(name, "= \t\r\n");
    if (*end != '=') {
        return refuse(file, line, "",
                      "a line must be NAME=VALUE, with no space before the =", error);
    }
    *end = '\0';
    if (env_check_name(name, &wrong) != FLY_OK) {
        return refuse(file, line, "", wrong.text, error);
    }
    char *value = end + 1;
    *out = (struct envfile_variable){.name = name, .value = value, .line = line};
    return value[0] == '"' || value[0] == '\'' ? read_quoted(file, name, value, error)
                                               : read_plain(file, name, value, error);
}

enum fly_status envfile_next(struct envfile *file, struct envfile_variable *out,
                             struct fly_error *error)
{
    *out = (struct envfile_variable){.name = NULL};
    while (*file->at != '\0') {
        char *line = file->at + strspn(file->at, " \t\r");
        if (*line != '\n' && *line != '#' && *line != '\0') {
            return read_variable(file, line, out, error);
        }
        end_line(file, line);
    }
    return FLY_OK;
}
