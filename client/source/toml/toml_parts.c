#include "client/source/toml/toml_parts.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/check.h"

enum { TAG_SIZE = TOML_KEY_SIZE + 32 };

enum fly_status toml_refuse(const struct toml_reader *r, const char *format, ...)
{
    char what[200];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    for (char *c = what; *c != '\0'; c++) { /* keys may have line ends */
        *c = *c == '\n' || *c == '\r' ? ' ' : *c;
    }
    return fly_error_set(r->error, FLY_INVALID_ARGUMENT, "%u: %s", r->line, what);
}

void toml_skip_blanks(struct toml_reader *r)
{
    r->at += strspn(r->at, " \t");
}

void toml_skip_lines(struct toml_reader *r)
{
    for (;;) {
        toml_skip_blanks(r);
        if (*r->at == '#') {
            r->at += strcspn(r->at, "\r\n"); /* a lone CR must not hide the next line */
        }
        r->at += r->at[0] == '\r' && r->at[1] == '\n';
        if (*r->at != '\n') {
            return;
        }
        r->at++;
        r->line++;
    }
}

/* A table is told by where it is in memory, which holds as long as the file's values. */
static void tag(const json_t *table, const char *key, char out[static TAG_SIZE])
{
    (void)snprintf(out, TAG_SIZE, "%p %s", (const void *)table, key);
}

unsigned toml_line(const struct toml *toml, const json_t *table, const char *key)
{
    char name[TAG_SIZE];

    tag(table, key, name);
    return (unsigned)json_integer_value(json_object_get(toml->lines, name));
}

const char *toml_decimal(const struct toml *toml, const json_t *table, const char *key)
{
    char name[TAG_SIZE];

    tag(table, key, name);
    return json_string_value(json_object_get(toml->decimals, name));
}

void toml_keep_decimal(struct toml_reader *r, const struct toml_place *place, const char *text)
{
    char name[TAG_SIZE];

    tag(place->in, place->key, name);
    FLY_CHECK(json_object_set_new(r->toml->decimals, name,
                                  json_stringn(text, (size_t)(r->at - text))) == 0);
}

enum toml_made toml_made(const struct toml_reader *r, const json_t *table)
{
    char name[TAG_SIZE];

    tag(table, "", name);
    return (enum toml_made)json_integer_value(json_object_get(r->made, name));
}

void toml_set_made(struct toml_reader *r, const json_t *table, enum toml_made made)
{
    char name[TAG_SIZE];

    tag(table, "", name);
    FLY_CHECK(json_object_set_new(r->made, name, json_integer(made)) == 0);
}

enum fly_status toml_put(struct toml_reader *r, const struct toml_place *place, json_t *value)
{
    char name[TAG_SIZE];

    FLY_CHECK(value != NULL);
    if (json_is_array(place->in)) {
        FLY_CHECK(json_array_append_new(place->in, value) == 0);
        return FLY_OK;
    }
    if (json_object_get(place->in, place->key) != NULL) {
        json_decref(value);
        return toml_refuse(r, "%.64s is already defined on line %u: remove one definition",
                           place->key, toml_line(r->toml, place->in, place->key));
    }
    FLY_CHECK(json_object_set_new(place->in, place->key, value) == 0);
    tag(place->in, place->key, name);
    FLY_CHECK(json_object_set_new(r->toml->lines, name, json_integer(r->line)) == 0);
    return FLY_OK;
}

void toml_fini(struct toml *toml)
{
    json_decref(toml->root);
    json_decref(toml->lines);
    json_decref(toml->decimals);
    *toml = (struct toml){.root = NULL};
}
