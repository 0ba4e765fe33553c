#include "client/workload/variables.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/command.h"
#include "client/lib/input/envfile.h"
#include "client/lib/output/text.h"
#include "proto/base/check.h"
#include "proto/base/shell_word.h"
#include "proto/base/text.h"
#include "proto/model/container/env_names.h"
#include "proto/model/env.h"
#include "proto/wire/validate.h"

enum { FILE_SIZE_MAX = 1 << 20 };

static char empty_in_shell[1]; /* the value of each secret that an empty shell variable supplied */

static bool literal_secrets;

static size_t find(const struct variables *v, const char *name)
{
    size_t at = 0;

    while (at < v->count && strcmp(v->list[at]->name, name) != 0) {
        at++;
    }
    return at;
}

/* Both texts are there for good. False: another one counts. */
static bool add(struct variables *v, char *name, char *value, const char *path, unsigned line)
{
    const size_t at = find(v, name);

    if (at < v->count && path != NULL && path[0] != '\0' && v->files[at] != NULL) {
        command_usage("--env-file: %s:%u: %.64s is also set in %s:%u: remove one", path, line, name,
                      v->files[at], v->lines[at]);
    }
    if (at < v->count && path == NULL && v->files[at] == NULL) {
        command_usage("--env: %.64s is given twice: remove one", name);
    }
    if (at < v->count && path != NULL) {
        return false;
    }
    if (at == WORKLOAD_VARIABLES_MAX) {
        command_usage("a program can have at most %d environment variables: let the program read "
                      "some values from a configuration file",
                      WORKLOAD_VARIABLES_MAX);
    }
    if (at == v->count) {
        v->list[at] = malloc(sizeof *v->list[at]);
        FLY_CHECK(v->list[at] != NULL);
        fly__v1__variable__init(v->list[at]);
        v->count++;
    }
    v->list[at]->name = name;
    v->list[at]->value = value;
    v->list[at]->secret = false;
    v->files[at] = path;
    v->lines[at] = line;
    return true;
}

static void say_if_large(const char *name, const char *value)
{
    if (strlen(name) + 1 + strlen(value) > ENV_VARIABLE_BYTES_MAX) {
        (void)fprintf(stderr,
                      "note: %.64s is over Linux's limit of 128 KiB for a variable, so the program "
                      "gets it as a file, whose path is in %.64s_FILE\n",
                      name, name);
    }
}

/* The shell splits KEY=$(openssl rand -base64 64) into two words that both look like variables. */
static void refuse_continuation(const struct variables *v, const char *option, const char *text)
{
    const Fly__V1__Variable *last =
        v->count > 0 && v->files[v->count - 1] == NULL ? v->list[v->count - 1] : NULL;

    if (last != NULL && envfile_continues((struct fly_bytes){.data = (const uint8_t *)last->value,
                                                             .size = strlen(last->value)},
                                          text)) {
        command_usage("%s %.64s: the next argument seems to belong to the value: put quotes around "
                      "the whole value",
                      option, last->name);
    }
}

static Fly__V1__Variable *take(struct variables *v, const char *option, const char *text)
{
    struct fly_error error = {0};

    refuse_continuation(v, option, text);
    char *name = strdup(text);
    FLY_CHECK(name != NULL);
    char *value = strchr(name, '=');
    if (value != NULL) {
        *value++ = '\0';
        memset((char *)(uintptr_t)text + (value - name), 'x', strlen(value));
    }
    if (env_check_name(name, &error) != FLY_OK) {
        command_usage("%s: %s", option, error.text);
    }
    if (value == NULL && (value = getenv(name)) == NULL) {
        command_usage("%s %s: the environment variable is not set: use %s=VALUE", option, name,
                      name);
    }
    if (!validate_utf8((const uint8_t *)value, strlen(value))) {
        command_usage(
            "%s: the value of %.64s is not valid UTF-8: encode the value, for example with base64",
            option, name);
    }
    say_if_large(name, value);
    (void)add(v, name, value, NULL, 0);
    return v->list[find(v, name)];
}

void variables_take(struct variables *v, const char *text)
{
    (void)take(v, "--env", text);
}

/* A single line loses its line ending, as in `echo password |`. Several lines stay as they are. */
static char *read_secret(const char *name)
{
    static char value[ENV_BYTES_MAX + 1];

    if (value[0] != '\0') {
        command_usage("secret %.64s: only one value can be read from stdin", name);
    }
    if (isatty(STDIN_FILENO) == 1) {
        (void)fprintf(stderr, "Enter the value of %s; end with Ctrl-D\n", name);
    }
    const size_t size = fread(value, 1, ENV_BYTES_MAX, stdin);
    if (size == ENV_BYTES_MAX) {
        command_usage("secret %.64s: the value must be smaller than %d bytes", name, ENV_BYTES_MAX);
    }
    if (strlen(value) != size || !validate_utf8((const uint8_t *)value, size)) {
        command_usage(
            "secret %.64s: stdin is not UTF-8 text: encode the value, for example with base64",
            name);
    }
    char *end = value + strcspn(value, "\r\n");
    if (strcmp(end, "\n") == 0 || strcmp(end, "\r\n") == 0) {
        *end = '\0';
    }
    if (ferror(stdin) != 0 || value[0] == '\0') {
        command_usage("secret %.64s: stdin is empty or unreadable; %.64s= sets an empty value",
                      name, name);
    }
    return value;
}

void variables_take_secrets_literally(void)
{
    literal_secrets = true;
}

bool variables_reads_stdin(const char *text)
{
    return !literal_secrets && strcmp(text + strcspn(text, "="), "=-") == 0;
}

void variables_take_secret(struct variables *v, const char *text)
{
    const bool from_stdin = variables_reads_stdin(text);
    Fly__V1__Variable *variable = take(v, "secret", text);

    variable->secret = true;
    if (from_stdin) {
        variable->value = read_secret(variable->name);
        say_if_large(variable->name, variable->value);
    } else if (strchr(text, '=') == NULL && variable->value[0] == '\0') {
        variable->value = empty_in_shell;
    }
}

void variables_refuse_erasure(const Fly__V1__Variable *old, const Fly__V1__Variable *given)
{
    if (old != NULL && old->secret && old->value[0] != '\0' && given->value == empty_in_shell) {
        command_usage("secret %.64s: the environment variable is empty, and would erase the app's "
                      "value; %.64s= sets an empty value",
                      given->name, given->name);
    }
}

const Fly__V1__Variable *variables_get(const struct variables *v, const char *name)
{
    const size_t at = find(v, name);

    return at < v->count ? v->list[at] : NULL;
}

void variables_take_over(struct variables *v, const Fly__V1__Variable *one)
{
    const size_t at = find(v, one->name);

    if (at == v->count) {
        (void)add(v, one->name, one->value, "", 0);
    } else if (!one->secret || v->files[at] == NULL || v->files[at][0] != '\0') {
        return;
    }
    v->list[at]->value = one->value;
    v->list[at]->secret = one->secret;
}

static void leave_out(struct variables *v, size_t at)
{
    v->count--;
    for (size_t i = at; i < v->count; i++) {
        v->list[i] = v->list[i + 1];
        v->files[i] = v->files[i + 1];
        v->lines[i] = v->lines[i + 1];
    }
}

bool variables_drop(struct variables *v, const char *name)
{
    const size_t at = find(v, name);

    if (at == v->count) {
        return false;
    }
    free(v->list[at]);
    leave_out(v, at);
    return true;
}

void variables_replace(struct variables *v, const Fly__V1__Variable *one)
{
    const size_t at = find(v, one->name);

    if (at == v->count) {
        variables_take_over(v, one);
        return;
    }
    v->list[at]->value = one->value;
    v->list[at]->secret = one->secret;
}

bool variables_is_given(const struct variables *v, const char *name)
{
    const size_t at = find(v, name);

    return at < v->count && (v->files[at] == NULL || v->files[at][0] != '\0');
}

void variables_copy(struct variables *to, const struct variables *from)
{
    *to = *from;
    for (size_t i = 0; i < from->count; i++) {
        to->list[i] = malloc(sizeof *to->list[i]);
        FLY_CHECK(to->list[i] != NULL);
        *to->list[i] = *from->list[i];
    }
}

struct variables variables_without_secrets(const struct variables *v)
{
    struct variables out = *v;

    for (size_t i = out.count; i > 0; i--) {
        if (out.list[i - 1]->secret) {
            leave_out(&out, i - 1);
        }
    }
    return out;
}

/* The text is valid until the next call. */
static char *read_file(const char *path, size_t *size)
{
    /* Opening /dev/stdin fails for a socket, and for another user's pipe. */
    FILE *file = strcmp(path, "/dev/stdin") == 0 ? stdin : fopen(path, "re");
    static char text[FILE_SIZE_MAX + FILE_SIZE_MAX / 2 + 2]; /* UTF-16 grows */

    *size = file != NULL ? fread(text, 1, FILE_SIZE_MAX + 1, file) : 0;
    if (file == NULL || ferror(file) != 0) {
        command_usage("--env-file: %.200s: %s", path, strerror(errno));
    }
    if (file != stdin) {
        (void)fclose(file);
    }
    if (*size > FILE_SIZE_MAX) {
        command_usage("--env-file: %.200s is larger than the limit of 1 MiB", path);
    }
    FLY_CHECK(fly_text_decode(text, size, sizeof text - 1));
    text[*size] = '\0';
    return text;
}

static bool skip_reserved(const char *name, const char *value, const char *path, unsigned line)
{
    if (!envfile_is_skipped(name)) {
        return false;
    }
    if (strcmp(name, "PORT") == 0) {
        const bool number = value[0] != '\0' && value[strspn(value, "0123456789")] == '\0';
        (void)fprintf(stderr,
                      "note: %s:%u: PORT is skipped: Flylight sets it to the app's port, which "
                      "--port %.5s chooses\n",
                      path, line, number ? value : "PORT");
    } else {
        (void)fprintf(stderr,
                      "note: %s:%u: %.64s is skipped: names that begin with FLY_ are reserved\n",
                      path, line, name);
    }
    return true;
}

void variables_take_file(struct variables *v, const char *path)
{
    struct envfile file = {.path = path, .environment = getenv};
    struct fly_error error = {0};
    const char *name = NULL;
    const json_t *one = NULL;

    file.text = read_file(path, &file.size);
    json_t *found = envfile_read(&file, &error);
    if (found == NULL) {
        command_usage("--env-file: %s", error.text);
    }
    json_object_foreach(found, name, one)
    {
        const unsigned line = (unsigned)json_integer_value(json_object_get(one, "line"));
        const json_int_t replaces = json_integer_value(json_object_get(one, "replaces"));
        const char *value = json_string_value(json_object_get(one, "value"));
        char *pair = NULL;
        if (replaces != 0) {
            (void)fprintf(stderr, "note: %s:%u: %.64s replaces the value on line %lld\n", path,
                          line, name, replaces);
        }
        say_if_large(name, value);
        FLY_CHECK(asprintf(&pair, "%s%c%s", name, '\0', value) > 0);
        if (skip_reserved(name, value, path, line) ||
            !add(v, pair, pair + strlen(name) + 1, path, line)) {
            free(pair);
        }
    }
    json_decref(found);
}

bool variables_take_image(struct variables *v, const char *text, struct fly_error *error)
{
    char *name = strdup(text);

    FLY_CHECK(name != NULL);
    char *end = name + strcspn(name, "=");
    char *value = end[0] == '=' ? end + 1 : end;
    end[0] = '\0';
    const bool ours = strcmp(name, "PORT") == 0 || strncmp(name, "FLY_", 4) == 0;
    const bool good = ours || env_check_name(name, error) == FLY_OK;
    if (ours || !good || !add(v, name, value, "", 0)) {
        free(name);
    }
    return good;
}

bool variables_in_line(const struct variables *v)
{
    size_t i = 0;

    while (i < v->count && v->files[i] != NULL) {
        i++;
    }
    return i < v->count;
}

void variables_put_options(const struct variables *v)
{
    const char *last = NULL;

    for (size_t i = 0; i < v->count; i++) {
        if (v->files[i] == NULL) {
            (void)fprintf(stderr, " --env %s", v->list[i]->name);
        } else if (v->files[i][0] != '\0' && v->files[i] != last) {
            (void)fputs(" --env-file ", stderr);
            text_put_shell_word(stderr, v->files[i]);
            last = v->files[i];
        }
    }
}
