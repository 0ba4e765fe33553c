#include "node/server/output.h"

#include <fnmatch.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/text.h"

enum { LINE_BYTES_MAX = 64 << 10, LINES_MAX = 1000, RESULT_MAX = 512 << 10 };

static void drop_oldest(struct deploy_output *o)
{
    o->line_bytes -= strlen(o->lines[0]);
    free(o->lines[0]);
    o->line_count--;
    o->dropped++;
    memmove(o->lines, o->lines + 1, o->line_count * sizeof o->lines[0]);
}

/* Build tools and apps colour their output even without a terminal. */
static void remove_colours(char *line)
{
    char *to = line;

    for (const char *at = line; *at != '\0';) {
        const size_t size = at[0] == '\033' && at[1] == '[' ? 2 + strspn(at + 2, "0123456789;") : 0;
        if (size > 0 && at[size] == 'm') {
            at += size + 1;
        } else {
            *to++ = *at++;
        }
    }
    *to = '\0';
}

/* buildah says this of each ARG without a value, but the user has no command line here. */
static bool advises_build_option(const char *line)
{
    return fnmatch("time=* level=warning *Try adding *--build-arg *", line, 0) == 0;
}

void deploy_output_end_line(struct deploy_output *o)
{
    char clean[DEPLOY_LINE_SIZE];

    if (o->partial_size == 0) {
        return;
    }
    o->partial[o->partial_size] = '\0';
    o->partial_size = 0;
    if (advises_build_option(o->partial)) {
        return;
    }
    remove_colours(o->partial);
    fly_text_copy(o->partial, clean, sizeof clean, FLY_TEXT_LINE);
    if (o->lines == NULL) {
        o->lines = calloc(LINES_MAX, sizeof o->lines[0]);
        FLY_CHECK(o->lines != NULL);
    }
    while (o->line_count == LINES_MAX ||
           (o->line_count > 0 && o->line_bytes + strlen(clean) > LINE_BYTES_MAX)) {
        drop_oldest(o);
    }
    o->lines[o->line_count] = strdup(clean);
    FLY_CHECK(o->lines[o->line_count] != NULL);
    o->line_count++;
    o->line_bytes += strlen(clean);
}

void deploy_output_add_text(struct deploy_output *o, const char *text, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        const bool ends = text[i] == '\n' || text[i] == '\r' || text[i] == '\0';
        if (ends || o->partial_size == sizeof o->partial - 1) {
            deploy_output_end_line(o);
        }
        if (!ends) {
            o->partial[o->partial_size++] = text[i];
        }
    }
}

static size_t result_max(const struct deploy_output *o)
{
    return o->result_max != 0 ? o->result_max : RESULT_MAX;
}

void deploy_output_add_result(struct deploy_output *o, const char *text, size_t size)
{
    o->result_lost = o->result_lost || o->result_size + size > result_max(o);
    if (o->result_lost) {
        return;
    }
    char *grown = realloc(o->result, o->result_size + size + 1);
    FLY_CHECK(grown != NULL);
    o->result = grown;
    memcpy(o->result + o->result_size, text, size);
    o->result_size += size;
    o->result[o->result_size] = '\0';
}

/* Skips "flyrpc deploy: ". */
static const char *without_program(const char *line)
{
    const char *colon = strstr(line, ": ");

    return colon != NULL && strncmp(line, "flyrpc", strlen("flyrpc")) == 0 ? colon + 2 : line;
}

void deploy_output_finish(struct deploy_output *o, char error[static DEPLOY_LINE_SIZE])
{
    json_t *result = o->result != NULL ? json_loadb(o->result, o->result_size, 0, NULL) : NULL;
    const char *message =
        json_string_value(json_object_get(json_object_get(result, "error"), "message"));

    deploy_output_end_line(o);
    if (o->result_lost) {
        o->partial_size = (size_t)snprintf(
            o->partial, sizeof o->partial,
            "the result exceeds the limit of %zu KiB, and was left out; flyrpc has no such limit",
            result_max(o) >> 10);
        deploy_output_end_line(o);
    }
    if (message == NULL) {
        message =
            o->line_count > 0 ? without_program(o->lines[o->line_count - 1]) : "flyrpc failed";
    }
    fly_text_copy(message, error, DEPLOY_LINE_SIZE, FLY_TEXT_LINE);
    if (result == NULL) {
        free(o->result);
        o->result = NULL;
        o->result_size = 0;
    }
    json_decref(result);
}

void deploy_output_fini(struct deploy_output *o)
{
    for (size_t i = 0; i < o->line_count; i++) {
        free(o->lines[i]);
    }
    free(o->lines);
    free(o->result);
    *o = (struct deploy_output){0};
}
