/* api_launch - POST /v1/vms: what is asked for, within this dash's limits, and what came of it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/input/nametext.h"
#include "client/lib/moment/moment.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_obstacles.h"
#include "dash/api/api_key.h"
#include "dash/api/conditions.h"
#include "dash/api/launch_order.h"
#include "dash/api/lifetime.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/booking.h"
#include "proto/model/workload.h"

enum { CORES_MAX = 1024, COUNT_MAX = 1000, LOCATION_SIZE = 64, NAME_TEXT_SIZE = 256 };

#define MEMORY_MIN INT64_C(1000000)
#define MEMORY_MAX INT64_C(64000000000000)

static bool take_text(struct http_call *call, const char *name, const json_t *value, char *out,
                      size_t size)
{
    if (!json_is_string(value) || strlen(json_string_value(value)) != json_string_length(value) ||
        !fly_copy_string(out, size, json_string_value(value))) {
        api_refuse_input(call, "", "%s must be a string of at most %zu bytes", name, size - 1);
        return false;
    }
    return true;
}

static bool take_whole(struct http_call *call, const char *name, const json_t *value, int64_t min,
                       int64_t max, uint64_t *out)
{
    if (!json_is_integer(value) || json_integer_value(value) < min ||
        json_integer_value(value) > max) {
        api_refuse_input(call, strcmp(name, "memory") == 0 ? "in bytes: 6000000000 is 6 GB" : "",
                         "%s must be a whole number from %lld to %lld", name, (long long)min,
                         (long long)max);
        return false;
    }
    *out = (uint64_t)json_integer_value(value);
    return true;
}

static bool take_degrees(struct http_call *call, const char *name, const json_t *value, double max,
                         double *out)
{
    double degrees = json_number_value(value);

    if (!json_is_number(value) || !(degrees >= -max && degrees <= max)) {
        api_refuse_input(call, "", "%s must be a number from %.0f to %.0f", name, -max, max);
        return false;
    }
    *out = degrees;
    return true;
}

static bool take_time(struct http_call *call, const char *name, const json_t *value,
                      int64_t *out_ms)
{
    if (!json_is_string(value) || !moment_parse_exact(json_string_value(value), out_ms)) {
        api_refuse_input(call, "", "%s must be a time with an offset, such as 2026-11-01T09:30:00Z",
                         name);
        return false;
    }
    return true;
}

static bool take_name(struct http_call *call, const json_t *value, char out[static FLY_NAME_SIZE])
{
    char text[NAME_TEXT_SIZE];
    struct fly_error error;

    if (!take_text(call, "name", value, text, sizeof text)) {
        return false;
    }
    if (nametext_read(text, out, &error) != FLY_OK) {
        api_refuse_input(call, "", "name: %s", error.text);
        return false;
    }
    return true;
}

static bool take_candidates(struct http_call *call, const json_t *value,
                            struct launching_candidates *out)
{
    out->count = json_array_size(value);
    if (out->count == 0 || out->count > REGION_LIST_MAX) {
        api_refuse_input(call, "list machines with GET /v1/candidates",
                         "candidates must be an array of 1 to 8 machine names");
        return false;
    }
    for (size_t i = 0; i < out->count; i++) {
        if (!take_text(call, "a candidate", json_array_get(value, i), out->names[i],
                       FLY_NAME_SIZE)) {
            return false;
        }
    }
    return true;
}

static bool take_choice(struct http_call *call, const char *name, const json_t *value,
                        struct launch_choices *out)
{
    if (strcmp(name, "ttl") == 0) {
        return api_take_seconds(call, name, value, WORKLOAD_TTL_MAX_S, &out->ttl_s);
    }
    if (strcmp(name, "starts_at") == 0 || strcmp(name, "ends_at") == 0) {
        return take_time(call, name, value, name[0] == 's' ? &out->starts_ms : &out->ends_ms);
    }
    if (strcmp(name, "count") == 0) {
        uint64_t count = 0;
        const bool good = take_whole(call, name, value, 1, COUNT_MAX, &count);
        out->count = (uint32_t)count;
        return good;
    }
    if (strcmp(name, "partial") == 0) {
        return api_take_flag(call, name, value, &out->partial);
    }
    if (strcmp(name, "whole_machine") == 0) {
        return api_take_flag(call, name, value, &out->whole_machine);
    }
    if (strcmp(name, "reserved") == 0) {
        return api_take_flag(call, name, value, &out->reserved);
    }
    if (strcmp(name, "only_existing") == 0) {
        return api_take_flag(call, name, value, &out->only_existing);
    }
    if (strcmp(name, "ticket") == 0) {
        return take_text(call, name, value, out->ticket, sizeof out->ticket);
    }
    if (strcmp(name, "newcomer") == 0) {
        return api_take_flag(call, name, value, &out->newcomer);
    }
    if (strcmp(name, "nested") == 0 || strcmp(name, "take") == 0) {
        return api_take_flag(call, name, value, name[0] == 'n' ? &out->nested : &out->take);
    }
    if (strcmp(name, "urgent") == 0) {
        return api_take_flag(call, name, value, &out->urgent);
    }
    if (strcmp(name, "lease") == 0) {
        return api_take_seconds(call, name, value, FLY_LEASE_MAX_S, &out->lease_s);
    }
    if (strcmp(name, "devices") == 0) {
        return api_take_list(call, name, value, out->devices, sizeof out->devices);
    }
    if (strcmp(name, "labels") == 0) {
        return api_take_labels(call, name, value, out->labels);
    }
    if (strcmp(name, "not_with") == 0) {
        return api_take_labels(call, name, value, out->conditions.not_with);
    }
    if (strcmp(name, "where") == 0) {
        return api_take_list(call, name, value, out->conditions.where, FLY_WHERE_SIZE);
    }
    api_refuse_input(
        call,
        "valid fields: region, cores, memory, name, packing, useless, latitude, "
        "longitude, candidates, ttl, starts_at, ends_at, labels, count, partial, where, not_with, "
        "whole_machine, reserved, lease, devices, only_existing, and, ticket, newcomer, urgent, "
        "nested, take",
        "unknown field '%.64s' in the launch request", name);
    return false;
}

static bool take_field(struct http_call *call, const char *name, const json_t *value,
                       struct order *order)
{
    uint64_t number = 0;

    if (strcmp(name, "region") == 0) {
        return take_text(call, name, value, order->region, sizeof order->region);
    }
    if (strcmp(name, "cores") == 0) {
        bool good = take_whole(call, name, value, 1, CORES_MAX, &number);
        order->need.cores = (uint32_t)number;
        return good;
    }
    if (strcmp(name, "memory") == 0) {
        return take_whole(call, name, value, MEMORY_MIN, MEMORY_MAX, &order->need.memory_bytes);
    }
    if (strcmp(name, "useless") == 0) {
        order->need.runs = json_is_true(value);
        if (!json_is_boolean(value)) {
            api_refuse_input(call, "", "useless must be true or false");
        }
        return json_is_boolean(value);
    }
    if (strcmp(name, "latitude") == 0) {
        return take_degrees(call, name, value, 90, &order->place.latitude);
    }
    if (strcmp(name, "longitude") == 0) {
        return take_degrees(call, name, value, 180, &order->place.longitude);
    }
    if (strcmp(name, "name") == 0) {
        return take_name(call, value, order->name);
    }
    if (strcmp(name, "candidates") == 0) {
        return take_candidates(call, value, &order->candidates);
    }
    if (strcmp(name, "packing") == 0) {
        const char *text = json_string_value(value);
        bool spread = text != NULL && strcmp(text, "spread") == 0;
        order->packing = spread ? PACKING_SPREAD : PACKING_BINPACK;
        if (!spread && (text == NULL || strcmp(text, "binpack") != 0)) {
            api_refuse_input(call, "", "packing must be \"spread\" or \"binpack\"");
            return false;
        }
        return true;
    }
    return take_choice(call, name, value, &order->choices);
}

/* Each word of the list. */
static bool check_regions(struct http_call *call, char list[static REGION_LIST_SIZE])
{
    char codes[REGION_LIST_SIZE] = "";
    char word[REGION_WORD_SIZE];
    size_t size = 0;

    for (const char *at = list; word_list_next(&at, word);) {
        if (!api_region(call, word)) {
            return false;
        }
        fly_text_append(codes, sizeof codes, &size, "%s%s", size > 0 ? "," : "", word);
    }
    (void)fly_copy_string(list, REGION_LIST_SIZE, codes);
    return true;
}

static bool check_order(struct http_call *call, const json_t *object, struct order *order)
{
    static const char *const needed[] = {"region", "cores", "memory"};
    bool latitude = json_object_get(object, "latitude") != NULL;
    bool longitude = json_object_get(object, "longitude") != NULL;
    const struct launch_choices *choices = &order->choices;
    const bool needs_no_size = choices->whole_machine || choices->devices[0] != '\0';
    const bool anywhere = (order->candidates.count > 0 || needs_no_size || choices->reserved) &&
                          json_object_get(object, "region") == NULL;

    if (anywhere) {
        (void)fly_copy_string(order->region, sizeof order->region, "any");
    }
    if (!choices->whole_machine && needs_no_size && order->need.memory_bytes == 0) {
        order->need.memory_bytes = MEMORY_MIN; /* and without `cores` it shares the CPU */
    }
    for (size_t i = anywhere ? 1 : 0; i < (needs_no_size ? 1 : FLY_ARRAY_COUNT(needed)); i++) {
        const bool optional = order->need.runs && strcmp(needed[i], "cores") == 0;
        if (!optional && json_object_get(object, needed[i]) == NULL) {
            api_refuse_input(call, "{\"region\": \"SIN\", \"cores\": 4, \"memory\": 6000000000}",
                             "%s is missing", needed[i]);
            return false;
        }
    }
    order->near = strcasecmp(order->region, "near") == 0;
    order->placed = latitude;
    if (order->near && needs_no_size) {
        api_refuse_input(call, "omit the region, or name one",
                         "region \"near\" cannot be combined with whole_machine or devices");
        return false;
    }
    if (latitude != longitude || (latitude && !order->near)) {
        api_refuse_input(
            call, "set both fields and region \"near\", or omit both fields",
            "latitude and longitude must be given together, and only with region \"near\"");
        return false;
    }
    if (order->region[0] == '\0') {
        api_refuse_input(call, "list regions with GET /v1/regions", "region is empty");
        return false;
    }
    return order->near || check_regions(call, order->region);
}

struct launch_part api_order_part(const struct order *order)
{
    struct launch_part part = {.cores = order->need.cores,
                               .memory_bytes = order->need.memory_bytes,
                               .packing = order->packing,
                               .candidates = order->candidates,
                               .choices = order->choices};

    memcpy(part.region, order->region, sizeof part.region);
    memcpy(part.name, order->name, sizeof part.name);
    return part;
}

static bool take_fields(struct http_call *call, json_t *object, struct order *order)
{
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(object, name, value)
    {
        if (strcmp(name, "and") != 0 && !take_field(call, name, value, order)) {
            return false;
        }
    }
    return true;
}

static bool take_further_part(struct http_call *call, json_t *object, struct launch_part *out)
{
    static const char *const of_request[] = {"and",     "ttl",           "lease",     "partial",
                                             "useless", "ticket",        "newcomer",  "urgent",
                                             "nested",  "only_existing", "starts_at", "ends_at"};
    struct order order = {.choices.reserved = true};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(of_request); i++) {
        if (json_object_get(object, of_request[i]) != NULL) {
            api_refuse_input(call, "move it to the top of the request",
                             "%s applies to all parts, not to one in `and`", of_request[i]);
            return false;
        }
    }
    if (!take_fields(call, object, &order) || !check_order(call, object, &order) ||
        !api_check_where(call, order.choices.conditions.where)) {
        return false;
    }
    *out = api_order_part(&order);
    return true;
}

static bool take_further_parts(struct http_call *call, const json_t *list, struct order *order)
{
    static const char example[] = "\"and\": [{\"whole_machine\": true, \"where\": \"tgen\"}]";
    bool is_near = order->near;

    order->more_count = json_array_size(list);
    for (size_t i = 0; i == 0 || i < order->more_count; i++) {
        if (order->more_count >= FLY_PARTS_MAX || !json_is_object(json_array_get(list, i))) {
            api_refuse_input(call, example, "`and` must be an array of 1 to %d objects",
                             FLY_PARTS_MAX - 1);
            return false;
        }
        if (!take_further_part(call, json_array_get(list, i), &order->more[i])) {
            return false;
        }
        is_near = is_near || strcasecmp(order->more[i].region, "near") == 0;
    }
    if (is_near) {
        api_refuse_input(call, "omit the region, or name one",
                         "region \"near\" cannot be combined with `and`");
    }
    return !is_near;
}

bool api_take_order(struct http_call *call, json_t *object, struct order *order)
{
    const json_t *more = json_object_get(object, "and");

    if (!take_fields(call, object, order)) {
        return false;
    }
    order->choices.reserved = order->choices.reserved || more != NULL;
    return check_order(call, object, order) &&
           (more == NULL || take_further_parts(call, more, order));
}

static uint32_t count_vms(const struct order *order)
{
    const struct launch_part first = api_order_part(order);
    struct launching_spec parts[FLY_PARTS_MAX];

    return launching_count(launch_parts_spec(&first, order->more, order->more_count, parts));
}

static bool take_body(struct http_call *call, struct order *order)
{
    struct fly_bytes body = http_body(call);
    json_error_t error;
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, &error);
    bool good = json_is_object(object);

    if (object == NULL) {
        api_refuse_input(call, "{\"region\": \"SIN\", \"cores\": 4, \"memory\": 6000000000}",
                         "the body is not valid JSON: %.160s (byte %d)",
                         body.size == 0 ? "empty input" : error.text, error.position);
    } else if (!good) {
        api_refuse_input(call, "{\"region\": \"SIN\", \"cores\": 4, \"memory\": 6000000000}",
                         "the body must be an object");
    }
    good = good && api_take_order(call, object, order);
    json_decref(object);
    return good;
}

/* Where near is, once for each key: a second try must not find another nearest region. */
static bool resolve_near(struct api *api, struct http_call *call, struct order *order)
{
    const char *subject = http_who(call)->subject;
    const char *before =
        order->key_given ? limits_near_find(api->near, subject, &order->key.key) : NULL;
    char code[EVENT_REGION_SIZE] = "";

    if (before != NULL) {
        (void)fly_copy_string(order->region, sizeof order->region, before);
        return true;
    }
    const struct vm_terms times = {.lease_s = order->choices.lease_s,
                                   .until_s = (uint32_t)(order->choices.ends_ms / 1000)};

    order->need.until_ms = stay_end_ms(&times, order->choices.ttl_s, fly_clock_wall_ms());
    if (!api_near(api, order->placed ? &order->place : NULL, &order->need, code)) {
        bool lost = !order->placed && !api_at_home(api);
        api_refuse(
            call,
            &(struct api_refusal){
                .status = lost ? 400 : 409,
                .code = lost ? "INVALID_ARGUMENT" : "REGION_FULL",
                .message =
                    lost ? "cannot resolve region \"near\": the dashboard's own region is unknown"
                    : order->need.runs ? "no region has machines that run programs"
                                       : "no region has machines",
                .hint = lost ? "specify latitude and longitude, or a region"
                             : "list regions with GET /v1/regions",
                .retryable = !lost});
        return false;
    }
    (void)fly_copy_string(order->region, sizeof order->region, code);
    if (order->key_given) {
        limits_near_put(api->near, subject, &order->key.key, code);
    }
    return true;
}

static bool refuse_rate(struct http_call *call, const char *words, int64_t retry_ms)
{
    char hint[96];

    (void)snprintf(hint, sizeof hint, "try again in %lld s", (long long)((retry_ms + 999) / 1000));
    api_refuse(call, &(struct api_refusal){.status = 429,
                                           .code = "RATE",
                                           .message = words,
                                           .hint = hint,
                                           .retryable = true,
                                           .retry_after_ms = retry_ms});
    return false;
}

bool api_take_turn(struct api *api, struct http_call *call)
{
    struct limits_left left = {0};
    char words[160];

    if (limits_take(api->limits, http_remote(call), fly_clock_boot_ms(), &left)) {
        return true;
    }
    (void)snprintf(words, sizeof words,
                   "this address has reached the limit of %u launches per minute",
                   limits_per_minute(api->limits));
    return refuse_rate(call, words, left.retry_ms);
}

static bool is_reservation(const struct order *order)
{
    const struct launch_choices *c = &order->choices;

    return !order->need.runs && (c->reserved || c->whole_machine || c->devices[0] != '\0' ||
                                 c->lease_s != 0 || c->starts_ms != 0 || c->ends_ms != 0);
}

bool api_count_launches(struct api *api, struct http_call *call, const struct order *order)
{
    const uint32_t count = count_vms(order);
    const uint32_t limit = limits_per_minute(api->limits);
    const int64_t now_ms = fly_clock_boot_ms();
    int64_t wait_ms = 0;
    char words[160];

    /* A class or a CI system shares one address, and quotas already limit each user. */
    if (api->config->launches_per_minute == 0 && is_reservation(order)) {
        return true;
    }
    if (count <= 1) {
        return api_take_turn(api, call);
    }
    (void)snprintf(words, sizeof words,
                   "%u VMs would exceed this address's limit of %u launches per minute", count,
                   limit);
    if (count > limit) {
        api_refuse_input(call, "request fewer VMs, or raise the node's --launches-per-minute", "%s",
                         words);
        return false;
    }
    while (limits_look(api->limits, http_remote(call), now_ms + wait_ms).left < count) {
        wait_ms += 1000;
    }
    if (wait_ms > 0) {
        return refuse_rate(call, words, wait_ms);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!api_take_turn(api, call)) {
            return false;
        }
    }
    return true;
}

static void refuse_launch(struct http_call *call, struct task *task)
{
    struct failure *failure = task->launched ? &task->result.failure : &task->failure;
    bool unknown = task->launched && task->result.end == OUTCOME_UNKNOWN;
    bool has_key = task->launched ? task->result.has_key : task->key_given;
    char key[FLY_KEY_TEXT_SIZE] = "";

    if (has_key) {
        key_format(task->launched ? &task->result.key : &task->key, key);
    }
    if (task->capped) {
        api_refuse(call, &(struct api_refusal){.status = 409,
                                               .code = "QUOTA",
                                               .message = failure->message,
                                               .hint = failure->hint,
                                               .retryable = true});
        return;
    }
    if (unknown) {
        failure->reason = FLY__V1__REASON__REASON_OUTCOME_UNKNOWN;
        failure->retryable = true;
        (void)snprintf(failure->hint, sizeof failure->hint,
                       "a VM may have been launched; to resolve the outcome, repeat the launch in "
                       "region %s with Idempotency-Key: %s",
                       task->first.region, key);
    }
    api_refuse_failure(call, failure, false, has_key ? key : NULL, task->first.region);
}

/* A request with a count or parts gets a list, even of one VM. */
static json_t *with_all_vms(const struct task *task, json_t *reply)
{
    const struct launching_result *result = &task->result;

    if (task->first.choices.count == 0 && task->more_count == 0) {
        return reply;
    }
    json_t *vms = json_array();
    for (size_t i = 0; launching_vm(result, i) != NULL; i++) {
        api_append(&vms, api_vm(launching_vm(result, i)));
    }
    return api_merge(
        reply, json_pack("{s:o,s:o}", "vms", vms, "lack",
                         shape_text_or_null(result->many != NULL ? result->many->lack : NULL)));
}

static void launch_ended(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    const struct launching_result *result = &task->result;

    api_key_forget(task);
    if (call == NULL) {
        task_destroy(task);
        return;
    }
    if (!task->launched || result->end != OUTCOME_OK) {
        refuse_launch(call, task);
    } else {
        char key[FLY_KEY_TEXT_SIZE];
        char location[LOCATION_SIZE];
        /* with a key of ours only an earlier try of this call can have made it */
        bool replayed = task->key_given && launching_replayed(result);
        key_format(&result->key, key);
        (void)snprintf(location, sizeof location, "Location: /v1/vms/%.16s\r\n",
                       launching_vm(result, 0)->id);
        json_t *answer =
            json_pack("{s:o,s:s,s:b,s:I,s:I}", "vm", api_vm(launching_vm(result, 0)), "key", key,
                      "replayed", (int)replayed, "tries", (json_int_t)result->tries, "elapsed_ms",
                      (json_int_t)result->elapsed_ms);
        (void)shape_add_unknown_keys(answer, launching_unknown_keys(result));
        api_reply(call, replayed ? 200 : 201, location, with_all_vms(task, answer));
    }
    task_destroy(task);
}

void api_launch_vm(struct api *api, struct http_call *call, const char *rest)
{
    struct order order = {.region = ""};

    (void)rest;
    order.need.where = order.choices.conditions.where;
    if (!api_params(call, NULL, 0) || !api_key_take(call, &order.key, &order.key_given) ||
        !take_body(call, &order) || !api_check_where(call, order.need.where) ||
        !api_count_launches(api, call, &order) ||
        (order.near && !resolve_near(api, call, &order))) {
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), launch_ended);
    task->first = api_order_part(&order);
    task->more_count = order.more_count;
    if (order.more_count > 0) {
        task->more = malloc(order.more_count * sizeof *task->more);
        FLY_CHECK(task->more != NULL);
        memcpy(task->more, order.more, order.more_count * sizeof *task->more);
    }
    task->useless = order.need.runs;
    task->key_given = order.key_given;
    task->key = order.key.key;
    if (order.key_given && keytext_open(&order.key)) {
        api_key_ask(task, &order.key);
    }
    api_submit(call, task);
}
