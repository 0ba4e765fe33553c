/* variables - references to variables in a Compose file, and the files that define variables. */
#include <stdlib.h>
#include <string.h>

#include "client/lib/input/envfile.h"
#include "client/source/compose/parts.h"
#include "proto/base/check.h"

enum { VALUE_MAX = 1 << 20 };

struct scope {
    struct compose_reader *reader;
    const json_t *first; /* takes precedence over the project's variables; may be NULL */
    const char *place;
    unsigned line; /* 0: `place` includes it */
};

const char *compose_variable(const struct compose_reader *r, const char *name)
{
    if (json_object_get(r->shell, name) != NULL) {
        (void)json_object_set_new(r->shell, name, json_true());
    }
    return compose_text(r->variables, name);
}

static const char *find(void *user, const char *name, bool braces)
{
    const struct scope *scope = user;
    const char *value = compose_text(scope->first, name);

    (void)braces;
    return value != NULL ? value : compose_variable(scope->reader, name);
}

/* Without braces, the name may be the rest of a password, so the warning has only its place. */
static void warn_unset(void *user, const char *name, bool braces)
{
    const struct scope *scope = user;
    struct compose_reader *r = scope->reader;
    const char *place = scope->place != NULL ? scope->place : "";
    const char *colon = scope->line != 0 ? ":" : "";
    json_t *warning =
        braces ? json_sprintf("%s%s%.0u: the variable %s is not set, so it is empty", place, colon,
                              scope->line, name)
               : json_sprintf("%s%s%.0u: the variable after a $ is not set, so it is empty: write "
                              "$$ for a literal $",
                              place, colon, scope->line);
    const char *key = braces || warning == NULL ? name : json_string_value(warning);

    if (json_object_get(r->unset, key) == NULL) {
        (void)json_object_set_new(r->unset, key, json_true());
        (void)json_array_append(r->warnings, warning);
    }
    json_decref(warning);
}

static bool is_secret(void *user, const char *name)
{
    const struct compose_request *request = ((const struct scope *)user)->reader->request;

    return request->any_secret || json_object_get(request->secrets, name) != NULL;
}

json_t *compose_interpolate(struct compose_reader *r, const json_t *origin, const char *text)
{
    struct scope scope = {.reader = r, .place = compose_text(origin, ORIGIN_LINE)};
    const struct interpolation with = {find, &scope, warn_unset, is_secret};
    struct fly_error cause = {.status = FLY_OK};
    enum fly_status status = FLY_OK;

    if (strchr(text, '$') == NULL) {
        return json_string_nocheck(text);
    }
    struct fly_writer out = fly_writer_over(malloc(VALUE_MAX), VALUE_MAX);
    FLY_CHECK(out.data != NULL);
    while (status == FLY_OK && *text != '\0') {
        if (interpolate_begins(text)) {
            status = interpolate(&with, &text, &out, &cause);
        } else {
            fly_put_u8(&out, (uint8_t)*text);
            text += 1 + (strncmp(text, "$$", 2) == 0);
        }
    }
    json_t *value = NULL;
    if (status != FLY_OK || out.failed) {
        (void)compose_refuse(r, origin, "%s",
                             status != FLY_OK ? cause.text : "values are limited to 1 MiB");
    } else {
        value = json_stringn_nocheck((const char *)out.data, out.size);
    }
    free(out.data);
    return value;
}

static bool read_raw(struct compose_reader *r, const char *path, char *text, json_t *into)
{
    char *rest = NULL;

    for (char *line = strtok_r(text, "\r\n", &rest); line != NULL;
         line = strtok_r(NULL, "\r\n", &rest)) {
        char *name = line + strspn(line, " \t");
        char *sign = strchr(name, '=');
        const char *value = sign != NULL ? sign + 1 : compose_variable(r, name);
        if (sign != NULL) {
            *sign = '\0';
        }
        if (name[0] != '#' && value != NULL &&
            json_object_set_new(into, name, json_string(value)) != 0) {
            return compose_refuse(r, NULL, "%s is not valid UTF-8", path);
        }
    }
    return true;
}

bool compose_env_file(struct compose_reader *r, const json_t *origin, const char *path, bool raw,
                      json_t *into)
{
    struct scope scope = {.reader = r, .first = into, .place = path};
    const struct interpolation with = {find, &scope, warn_unset, is_secret};
    struct envfile file = {.path = path, .compose = &with, .line = &scope.line};
    const char *name = NULL;
    const json_t *one = NULL;

    file.text = compose_file_text(r, origin, path, &file.size);
    if (file.text == NULL) {
        return false;
    }
    json_t *found = raw ? NULL : envfile_read(&file, r->error);
    bool ok = raw ? read_raw(r, path, file.text, into) : found != NULL;
    json_object_foreach(found, name, one)
    {
        json_t *value = json_object_get(one, "value");
        (void)json_object_set(into, name, value);
        ok = ok && compose_spend(r, origin, json_string_length(value));
    }
    json_decref(found);
    free(file.text);
    return ok;
}

bool compose_variables_file(struct compose_reader *r, const json_t *origin, const char *path,
                            json_t *into)
{
    const bool has_other_use =
        json_object_get(r->texts, path) != NULL && json_object_get(r->variable_files, path) == NULL;
    const bool ok = compose_env_file(r, origin, path, false, into);

    (void)json_object_set_new(r->variable_files, path, has_other_use ? NULL : json_true());
    return ok;
}
