#include "client/lib/input/template.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { MARK_SIZE = sizeof TEMPLATE_OPEN - 1 };

static const char name_characters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789";

struct reference {
    char kind;
    const char *name;
    size_t name_size;
    const char *body;
};

struct output {
    FILE *file;
    char *text;
    size_t size;
};

static void output_begin(struct output *out)
{
    *out = (struct output){.text = NULL};
    out->file = open_memstream(&out->text, &out->size);
    FLY_CHECK(out->file != NULL);
}

static json_t *output_end(struct output *out)
{
    FLY_CHECK(fclose(out->file) == 0);
    json_t *string = json_stringn_nocheck(out->text, out->size);
    free(out->text);
    return string;
}

static bool is_mark(const char *at, const char *mark)
{
    return strncmp(at, mark, MARK_SIZE) == 0;
}

/* False: no reference begins here. */
static bool read_reference(const char *at, struct reference *out)
{
    if (!is_mark(at, TEMPLATE_OPEN) || at[MARK_SIZE] < 'a' || at[MARK_SIZE] > 'z') {
        return false;
    }
    out->kind = at[MARK_SIZE];
    out->name = at + MARK_SIZE + 1;
    out->name_size = strspn(out->name, name_characters);
    out->body = out->name + out->name_size + 1;
    return out->name[out->name_size] == ':';
}

/* The text after the reference. */
static const char *skip(const struct reference *reference)
{
    const char *at = reference->body;

    for (size_t depth = 1; *at != '\0' && depth > 0;) {
        const bool closes = is_mark(at, TEMPLATE_CLOSE);
        depth = depth + is_mark(at, TEMPLATE_OPEN) - closes;
        at += closes ? MARK_SIZE : 1;
    }
    return at;
}

static bool is_conditional(char kind)
{
    return kind == TEMPLATE_ALWAYS || kind == TEMPLATE_IF_SECRET || kind == TEMPLATE_SKIPPED;
}

/* A missing value matters more than any other use of the name. */
static void note(json_t *seen, const struct reference *r)
{
    const json_int_t before = json_integer_value(json_object_getn(seen, r->name, r->name_size));

    if (seen != NULL && before != TEMPLATE_REQUIRED && before != TEMPLATE_SKIPPED &&
        (before == 0 || r->kind != TEMPLATE_ALWAYS)) {
        (void)json_object_setn_new(seen, r->name, r->name_size, json_integer(r->kind));
    }
}

bool template_has_references(const char *text)
{
    return text != NULL && strstr(text, TEMPLATE_OPEN) != NULL;
}

bool template_is_empty(const char *text)
{
    struct reference r;

    for (;;) {
        if (is_mark(text, TEMPLATE_CLOSE)) {
            text += MARK_SIZE;
        } else if (read_reference(text, &r) && r.kind != TEMPLATE_AWAITED &&
                   r.kind != TEMPLATE_REQUIRED) {
            text = r.body;
        } else {
            return *text == '\0';
        }
    }
}

/* Writes one character, and returns the text after it. */
static const char *put_character(FILE *out, const char *at)
{
    if (is_mark(at, TEMPLATE_ESCAPE) && at[MARK_SIZE] >= '2' && at[MARK_SIZE] <= '7' &&
        at[MARK_SIZE + 1] != '\0' && strchr("0123456789abcdef", at[MARK_SIZE + 1]) != NULL) {
        const char digits[] = {at[MARK_SIZE], at[MARK_SIZE + 1], '\0'};
        (void)fputc((int)strtol(digits, NULL, 16), out);
        return at + MARK_SIZE + 2;
    }
    (void)fputc(*at, out);
    return at + 1;
}

json_t *template_fill(const char *text, const json_t *secrets, json_t *seen)
{
    struct output out;
    struct reference r;
    size_t depth = 0;

    output_begin(&out);
    while (*text != '\0') {
        if (depth > 0 && is_mark(text, TEMPLATE_CLOSE)) {
            depth--;
            text += MARK_SIZE;
        } else if (!read_reference(text, &r)) {
            text = put_character(out.file, text);
        } else {
            const char *secret = json_string_value(json_object_getn(secrets, r.name, r.name_size));
            const bool set = secret != NULL && secret[0] != '\0';
            const bool replaces =
                !is_conditional(r.kind) && (r.kind == TEMPLATE_NONEMPTY ? set : secret != NULL);
            const bool enters = !replaces && (r.kind != TEMPLATE_IF_SECRET || set);
            note(seen, &r);
            (void)fputs(replaces ? secret : "", out.file);
            depth += enters;
            text = enters ? r.body : skip(&r);
        }
    }
    return output_end(&out);
}

/* A body with white space is several words, which one secret cannot replace. */
static bool is_one_word(const struct reference *r, const char *end)
{
    const char *at = r->body;

    while (at < end && strchr(" \t\r\n", *at) == NULL) {
        at++;
    }
    return at == end;
}

static void put_escaped(FILE *out, const char *at, const char *end)
{
    for (; at < end; at++) {
        if (strchr("\"'\\;&|<>", *at) != NULL) {
            (void)fprintf(out, "%s%02x", TEMPLATE_ESCAPE, (unsigned)*at);
        } else {
            (void)fputc(*at, out);
        }
    }
}

json_t *template_protect(const char *text, const json_t *secrets, json_t *lost)
{
    struct output out;
    struct reference r;
    size_t depth = 0;

    output_begin(&out);
    while (*text != '\0') {
        if (depth > 0 && is_mark(text, TEMPLATE_CLOSE)) {
            depth--;
            text += MARK_SIZE;
            continue;
        }
        if (!read_reference(text, &r)) {
            (void)fputc(*text++, out.file);
            continue;
        }
        const bool secret = json_object_getn(secrets, r.name, r.name_size) != NULL;
        const char *end = secret && !is_conditional(r.kind) ? skip(&r) : NULL;
        if (end != NULL && is_one_word(&r, end)) {
            put_escaped(out.file, text, end);
            text = end;
            continue;
        }
        if (!secret || end != NULL) {
            note(lost, &r);
        }
        depth++;
        text = r.body;
    }
    return output_end(&out);
}
