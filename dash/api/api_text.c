/* api_text - strict parameters, and answers as JSON. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/moment/moment.h"
#include "client/lib/output/exits.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_cause.h"
#include "client/lib/output/shape_machines_file.h"
#include "client/lib/output/shape_obstacles.h"
#include "dash/api/api_internal.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { HEADERS_SIZE = 256, WORDS_SIZE = 320 };

static const char type_json[] = "application/json";

json_t *api_number(uint64_t value)
{
    return json_integer(value <= INT64_MAX ? (json_int_t)value : INT64_MAX);
}

json_t *api_merge(json_t *object, json_t *more)
{
    if (json_object_update_new(object, more) != 0) {
        json_decref(object);
        return NULL;
    }
    return object;
}

void api_put_vm(struct json_out *out, const Fly__V1__Vm *vm)
{
    json_out_object(out, NULL);
    shape_put_vm(out, vm, SHAPE_FOR_HTTP);
    json_out_text_if_any(out, "name_url", vm->url);
    json_out_number(out, "memory", vm->memory_bytes);
    json_out_time_or_null(out, "created", vm->created_at_ms);
    json_out_time_or_null(out, "destroyed", vm->destroyed_at_ms > 0 ? vm->destroyed_at_ms : 0);
    json_out_close(out);
}

json_t *api_vm(const Fly__V1__Vm *vm)
{
    struct json_out out = {.makes_tree = true};

    api_put_vm(&out, vm);
    return json_out_take_tree(&out);
}

void api_append(json_t **array, json_t *value)
{
    if (*array == NULL) {
        json_decref(value);
    } else if (json_array_append_new(*array, value) != 0) {
        json_decref(*array);
        *array = NULL;
    }
}

void api_reply(struct http_call *call, unsigned status, const char *headers, json_t *object)
{
    char *text = shape_dump(object, JSON_COMPACT | JSON_REAL_PRECISION(JSON_OUT_REAL_DIGITS));

    json_decref(object);
    api_reply_text(call, status, headers, text);
}

void api_reply_text(struct http_call *call, unsigned status, const char *headers, char *text)
{
    char lines[HEADERS_SIZE + 64];

    if (text == NULL) {
        http_error(call, 500, "INTERNAL", "cannot encode the response", "", true);
        return;
    }
    (void)snprintf(lines, sizeof lines, "Cache-Control: no-store\r\n%s",
                   headers != NULL ? headers : "");
    http_reply(call, status, type_json, lines,
               (struct fly_bytes){(const uint8_t *)text, strlen(text)});
    free(text);
}

static json_t *period_json(const Fly__V1__Refusal *told)
{
    return json_pack("{s:o,s:o,s:o}", "summary", shape_text(told->summary), "starts_at",
                     shape_time_or_null(told->period_starts_at_ms), "ends_at",
                     shape_time_or_null(told->period_ends_at_ms));
}

void api_refuse(struct http_call *call, const struct api_refusal *refusal)
{
    if (http_is_git(call)) {
        http_error(call, refusal->status, refusal->code, refusal->message, refusal->hint,
                   refusal->retryable);
        return;
    }
    char headers[HEADERS_SIZE] = "";
    size_t at = 0;
    json_t *object = json_pack("{s:{s:s,s:o,s:o,s:b}}", "error", "code", refusal->code, "message",
                               shape_text(refusal->message), "hint",
                               shape_text(refusal->hint != NULL ? refusal->hint : ""), "retryable",
                               (int)refusal->retryable);
    json_t *error = json_object_get(object, "error");

    if (error != NULL && refusal->key != NULL) {
        (void)json_object_set_new(error, "key", shape_text(refusal->key));
    }
    if (error != NULL && refusal->region != NULL) {
        (void)json_object_set_new(error, "region", shape_text(refusal->region));
    }
    if (error != NULL && refusal->replaced_by != NULL && refusal->replaced_by[0] != '\0') {
        (void)json_object_set_new(error, "replaced_by", shape_text(refusal->replaced_by));
    }
    if (error != NULL && refusal->field != NULL) {
        (void)json_object_set_new(error, "field", shape_text(refusal->field));
    }
    if (error != NULL && refusal->told != NULL && refusal->told->n_bad_rows > 0) {
        (void)json_object_set_new(error, "bad_rows", shape_bad_rows(refusal->told));
    }
    if (error != NULL && refusal->told != NULL) {
        shape_add_cause(error, refusal->told->cause);
    }
    shape_add_obstacles(error, refusal->told);
    if (error != NULL && refusal->told != NULL && refusal->told->period_starts_at_ms != 0) {
        (void)json_object_set_new(error, "period", period_json(refusal->told));
    }
    if (refusal->retry_after_ms > 0) {
        fly_text_append(headers, sizeof headers, &at, "Retry-After: %lld\r\n",
                        (long long)((refusal->retry_after_ms + 999) / 1000));
    }
    if (refusal->allow != NULL) {
        fly_text_append(headers, sizeof headers, &at, "Allow: %s\r\n", refusal->allow);
    }
    if (refusal->status == 401) {
        fly_text_append(headers, sizeof headers, &at, "WWW-Authenticate: Bearer\r\n");
    }
    api_reply(call, refusal->status, headers, object);
}

void api_refuse_input(struct http_call *call, const char *hint, const char *format, ...)
{
    char words[WORDS_SIZE];
    va_list list;

    va_start(list, format);
    (void)vsnprintf(words, sizeof words, format, list);
    va_end(list);
    api_refuse(call,
               &(struct api_refusal){
                   .status = 400, .code = "INVALID_ARGUMENT", .message = words, .hint = hint});
}

static const struct api_param *param_of(const struct api_param *params, size_t count,
                                        const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(params[i].name, name) == 0) {
            return &params[i];
        }
    }
    return NULL;
}

static void refuse_unknown(struct http_call *call, const struct api_param *params, size_t count,
                           const char *name)
{
    char known[WORDS_SIZE] = "this route takes no parameters";
    size_t at = 0;

    for (size_t i = 0; i < count; i++) {
        fly_text_append(known, sizeof known, &at, "%s%s", i == 0 ? "valid parameters: " : ", ",
                        params[i].name);
    }
    api_refuse_input(call, known, "unknown parameter '%.64s' for %.64s", name, http_path(call));
}

/* Without a value it would mean all: a script whose variable is not set destroys what it lists. */
static bool narrows(const char *name)
{
    return strcmp(name, "region") == 0 || strcmp(name, "state") == 0 || strcmp(name, "type") == 0 ||
           strcmp(name, "owner") == 0;
}

bool api_params(struct http_call *call, const struct api_param *params, size_t count)
{
    const char *name = NULL;

    for (uint32_t n = 0; (name = http_param_name(call, n)) != NULL; n++) {
        const struct api_param *param = param_of(params, count, name);
        if (param == NULL) {
            refuse_unknown(call, params, count, name);
            return false;
        }
        for (uint32_t m = 0; m < n; m++) {
            if (strcmp(http_param_name(call, m), name) == 0) {
                api_refuse_input(call, "remove the duplicate", "duplicate parameter '%s'", name);
                return false;
            }
        }
        if (!http_param(call, name, param->out, param->size)) {
            api_refuse_input(call, "", "%s is longer than %zu bytes", name, param->size - 1);
            return false;
        }
        if (param->out[0] == '\0' && narrows(name)) {
            api_refuse_input(call, "omit the parameter to disable the filter", "%s is empty", name);
            return false;
        }
    }
    return true;
}

bool api_param_number(struct http_call *call, const char *name, const char *text, uint64_t min,
                      uint64_t max, uint64_t *out)
{
    size_t size = strlen(text);
    uint64_t value = 0;

    if (size == 0) {
        return true;
    }
    bool good = size <= 20 && strspn(text, "0123456789") == size;
    if (good) {
        errno = 0;
        value = strtoull(text, NULL, 10);
        good = errno == 0;
    }
    if (!good || value < min || value > max) {
        api_refuse_input(call, "", "%s must be a whole number from %llu to %llu, not '%.40s'", name,
                         (unsigned long long)min, (unsigned long long)max, text);
        return false;
    }
    *out = value;
    return true;
}

bool api_param_time(struct http_call *call, const char *name, const char *text, uint64_t *ms)
{
    char *end = NULL;
    int64_t parsed = 0;

    if (text[0] == '\0') {
        return true;
    }
    const unsigned long long seconds = strtoull(text, &end, 10);
    if (*end == '\0' && text[0] != '-' && seconds <= 366 * 24 * 3600) {
        *ms = seconds * 1000;
        return true;
    }
    if (!fly_duration_parse(text, &parsed) || parsed < 0) {
        api_refuse_input(call, "use a duration such as 30s or 5m",
                         "invalid duration for %s: '%.40s'", name, text);
        return false;
    }
    *ms = (uint64_t)parsed;
    return true;
}

bool api_param_exact_time(struct http_call *call, const char *name, const char *text,
                          int64_t *out_ms)
{
    struct fly_error error;

    if (text[0] != '\0' && moment_parse(text, (struct moment_frame){.zone = MOMENT_STATED}, out_ms,
                                        &error) != FLY_OK) {
        api_refuse_input(call, "give a time such as 2026-11-01T09:30:00Z, and encode + as %2B",
                         "invalid time for %s: %s", name, error.text);
        return false;
    }
    return true;
}

bool api_param_moment(struct http_call *call, const char *name, const char *text, int64_t *out)
{
    const struct moment_frame frame = {
        .direction = MOMENT_BEHIND, .zone = MOMENT_UTC, .now_ms = fly_clock_wall_ms()};
    struct fly_error error;

    if (text[0] != '\0' && moment_parse(text, frame, out, &error) != FLY_OK) {
        api_refuse_input(call, "a time is in UTC unless it has an offset; encode + as %2B",
                         "invalid time for %s: %s", name, error.text);
        return false;
    }
    return true;
}

bool api_region(struct http_call *call, char *code)
{
    for (char *c = code; *c != '\0'; c++) {
        if (*c <= ' ' || *c > '~' || c - code >= EVENT_REGION_SIZE - 1) {
            api_refuse_input(call, "list regions with GET /v1/regions",
                             "'%.40s' is not a region code", code);
            return false;
        }
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    }
    return true;
}

bool api_region_find(struct api *api, struct http_call *call, const char *code, uint32_t *out)
{
    struct dash_state *state = api->state;
    char words[WORDS_SIZE];

    (void)pthread_mutex_lock(&state->lock);
    *out = picture_region_find(state->picture, code);
    (void)pthread_mutex_unlock(&state->lock);
    if (*out != PICTURE_NONE) {
        return true;
    }
    (void)snprintf(words, sizeof words, "unknown region %.40s", code);
    api_refuse(call, &(struct api_refusal){.status = 404,
                                           .code = "REGION_UNKNOWN",
                                           .message = words,
                                           .hint = "list regions with GET /v1/regions"});
    return false;
}
