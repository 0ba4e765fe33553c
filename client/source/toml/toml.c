#include "client/source/toml/toml.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/source/toml/toml_parts.h"
#include "proto/base/check.h"
#include "proto/wire/validate.h"

/* One step down the name of a header: *table becomes the one that `key` names in it. */
static enum fly_status step_down(struct toml_reader *r, json_t **table, const char *key)
{
    struct toml_place place = {.in = *table};
    json_t *next = json_object_get(*table, key);

    if (next == NULL) {
        (void)snprintf(place.key, sizeof place.key, "%s", key);
        next = json_object();
        enum fly_status status = toml_put(r, &place, next);
        *table = next;
        return status;
    }
    if (toml_made(r, next) == TOML_LIST) {
        next = json_array_get(next, json_array_size(next) - 1);
    }
    if (!json_is_object(next) || toml_made(r, next) == TOML_INLINE) {
        return toml_refuse(r, "%.64s is defined on line %u and cannot be extended as a table", key,
                           toml_line(r->toml, *table, key));
    }
    *table = next;
    return FLY_OK;
}

/* The table that a header begins, into *table. */
static enum fly_status begin_table(struct toml_reader *r, const char *key, bool list,
                                   json_t **table)
{
    struct toml_place place = {.in = *table};
    json_t *there = json_object_get(*table, key);

    (void)snprintf(place.key, sizeof place.key, "%s", key);
    if (there != NULL && !list && json_is_object(there) && toml_made(r, there) == TOML_BY_WAY) {
        toml_set_made(r, there, TOML_BY_HEADER);
        *table = there;
        return FLY_OK;
    }
    if (list && there == NULL) {
        there = json_array();
        (void)toml_put(r, &place, there);
        toml_set_made(r, there, TOML_LIST);
    }
    if (list && toml_made(r, there) == TOML_LIST) {
        place.in = there;
    }
    json_t *made = json_object();
    enum fly_status status = toml_put(r, &place, made);
    if (status == FLY_OK) {
        toml_set_made(r, made, TOML_BY_HEADER);
        *table = made;
    }
    return status;
}

/* [a.b] or [[a.b]] */
static enum fly_status read_header(struct toml_reader *r, json_t **table)
{
    const bool list = r->at[1] == '[';
    char key[TOML_KEY_SIZE];
    unsigned depth = 0;

    *table = r->toml->root;
    r->at += list ? 2 : 1;
    for (;;) {
        enum fly_status status = toml_read_key(r, key);
        if (status != FLY_OK) {
            return status;
        }
        if (*r->at != '.') {
            break;
        }
        r->at++;
        status = ++depth < TOML_DEPTH_MAX ? step_down(r, table, key)
                                          : toml_refuse(r, "tables are nested too deeply");
        if (status != FLY_OK) {
            return status;
        }
    }
    if (strncmp(r->at, "]]", list ? 2 : 1) != 0) {
        return toml_refuse(r, "the table name must end with %s", list ? "]]" : "]");
    }
    r->at += list ? 2 : 1;
    return begin_table(r, key, list, table);
}

static enum fly_status read_lines(struct toml_reader *r)
{
    json_t *table = r->toml->root;
    enum fly_status status = FLY_OK;

    for (toml_skip_lines(r); status == FLY_OK && *r->at != '\0'; toml_skip_lines(r)) {
        struct toml_place place;
        const unsigned line = r->line;
        if (*r->at == '[') {
            status = read_header(r, &table);
        } else {
            status = toml_read_place(r, table, &place);
            status = status == FLY_OK ? toml_read_value(r, &place) : status;
        }
        toml_skip_blanks(r);
        if (status == FLY_OK && strchr("#\r\n", *r->at) == NULL) {
            status = toml_refuse(r, "expected a new line before '%.*s'",
                                 (int)strcspn(r->at, "\r\n"), r->at);
        }
        FLY_CHECK(status != FLY_OK || r->line >= line);
    }
    return status;
}

enum fly_status toml_read(struct toml *toml, const char *text, struct fly_error *error)
{
    const size_t size = strlen(text);
    struct toml_reader r = {.at = text, .line = 1, .toml = toml, .error = error};
    enum fly_status status = FLY_OK;

    *toml = (struct toml){.root = json_object(), .lines = json_object(), .decimals = json_object()};
    r.at += strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    r.made = json_object();
    r.scratch = malloc(size + 1);
    FLY_CHECK(toml->root != NULL && toml->lines != NULL && r.made != NULL && r.scratch != NULL);
    if (!validate_utf8((const uint8_t *)text, size)) {
        status = toml_refuse(&r, "invalid UTF-8: save the file as UTF-8");
    } else {
        status = read_lines(&r);
    }
    free(r.scratch);
    json_decref(r.made);
    if (status != FLY_OK) {
        toml_fini(toml);
    }
    return status;
}
