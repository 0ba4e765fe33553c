/*
 * json_out - writes JSON either as a tree or as compact text.
 *
 * A tree of jansson costs several allocations for each field, which dominates a long list. A shape
 * that is written with these functions serves both needs, and its text is that of shape_dump.
 * `key` is a literal that needs no escapes, or NULL inside an array and for the outermost value.
 */
#ifndef FLY_CLIENT_LIB_OUTPUT_JSON_OUT_H
#define FLY_CLIENT_LIB_OUTPUT_JSON_OUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { JSON_OUT_DEPTH_MAX = 8, JSON_OUT_REAL_DIGITS = 10 };

/* Zero: it makes text. */
struct json_out {
    bool makes_tree;
    bool has_failed;
    unsigned depth;
    json_t *open[JSON_OUT_DEPTH_MAX];
    char closers[JSON_OUT_DEPTH_MAX];
    json_t *tree;
    char *text;
    size_t size;
    size_t max;
};

void json_out_object(struct json_out *out, const char *key);
void json_out_array(struct json_out *out, const char *key);
void json_out_close(struct json_out *out);

/* Texts are cleaned as by shape_text, and NULL counts as empty. The functions `_if_any` omit an
 * empty text, a time of 0 and a NULL value. */
void json_out_text(struct json_out *out, const char *key, const char *text);
void json_out_text_or_null(struct json_out *out, const char *key, const char *text);
void json_out_text_if_any(struct json_out *out, const char *key, const char *text);
/* An array of the items of a list with commas. */
void json_out_labels(struct json_out *out, const char *key, const char *list);
/* The teams at the front of a machine's labels, if it has any. */
void json_out_teams(struct json_out *out, const char *key, const char *labels);
void json_out_number(struct json_out *out, const char *key, uint64_t value);
void json_out_bool(struct json_out *out, const char *key, bool value);
void json_out_null(struct json_out *out, const char *key);
void json_out_time(struct json_out *out, const char *key, int64_t unix_ms);
void json_out_time_or_null(struct json_out *out, const char *key, int64_t unix_ms);
void json_out_time_if_any(struct json_out *out, const char *key, int64_t unix_ms);
/* These take the value over. */
void json_out_value(struct json_out *out, const char *key, json_t *value);
void json_out_value_if_any(struct json_out *out, const char *key, json_t *value);
void json_out_members(struct json_out *out, json_t *object);

/* Both end the writing, and the caller frees the result. NULL: a value was missing. */
json_t *json_out_take_tree(struct json_out *out);
char *json_out_take_text(struct json_out *out);

#endif
