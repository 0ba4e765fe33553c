/* reschedule - POST /v1/bookings/{id}/reschedule */
#include <string.h>

#include "client/lib/rescheduling.h"
#include "dash/api/lifetime.h"
#include "dash/api/reading.h"
#include "dash/api/sharing_routes.h"
#include "proto/model/word_list.h"
#include "proto/model/workload.h"

static json_int_t number_in(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static void move_bookings(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const json_t *body = reading->body;
    const json_t *words = json_object_get(body, "words");
    const struct rescheduling_time time = {.starts_ms = number_in(body, "starts_ms"),
                                           .ends_ms = number_in(body, "ends_ms"),
                                           .ttl_s = (uint32_t)number_in(body, "ttl_s")};
    struct rescheduling r = {.user = reading->subject,
                             .timeout_ms = API_TIMEOUT_MS,
                             .urgent = json_is_true(json_object_get(body, "urgent"))};

    task->status = FLY_OK;
    for (size_t i = 0; i < json_array_size(words) && task->status == FLY_OK; i++) {
        task->status = rescheduling_add(&r, session, json_string_value(json_array_get(words, i)),
                                        &task->failure);
    }
    if (task->status == FLY_OK) {
        task->status = rescheduling_run(&r, session, time, &task->failure);
    }
    if (task->status == FLY_OK) {
        json_t *vms = json_array();
        for (size_t i = 0; i < r.count; i++) {
            api_append(&vms, api_vm(r.vms[i]));
        }
        reading->result = json_pack("{s:o,s:I}", "vms", vms, "moved", (json_int_t)r.moved);
    }
    rescheduling_fini(&r);
}

/* False: answered. */
static bool take_field(struct http_call *call, const char *name, const json_t *value,
                       struct rescheduling_time *time, bool *urgent)
{
    if (strcmp(name, "starts_at") == 0 || strcmp(name, "ends_at") == 0) {
        return api_take_moment(call, name, value,
                               name[0] == 's' ? &time->starts_ms : &time->ends_ms);
    }
    if (strcmp(name, "ttl") == 0) {
        return api_take_seconds(call, name, value, WORKLOAD_TTL_MAX_S, &time->ttl_s);
    }
    if (strcmp(name, "urgent") == 0) {
        return api_take_flag(call, name, value, urgent);
    }
    api_refuse_input(call, "valid fields: starts_at, ends_at, ttl, urgent", "unknown field '%.64s'",
                     name);
    return false;
}

/* False: answered. */
static bool take_body(struct http_call *call, struct rescheduling_time *time, bool *urgent)
{
    const struct fly_bytes body = http_body(call);
    json_t *object = json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const char *name = NULL;
    json_t *value = NULL;
    bool good = true;

    json_object_foreach(object, name, value)
    {
        good = good && take_field(call, name, value, time, urgent);
    }
    json_decref(object);
    if (good &&
        (time->ends_ms != 0 ? time->ttl_s != 0 : time->starts_ms == 0 && time->ttl_s == 0)) {
        api_refuse_input(
            call, "{\"starts_at\": \"2026-11-01T15:00:00Z\", \"ttl\": \"4h\"}",
            "the body must be a JSON object with starts_at, an end (ends_at or ttl), or both");
        return false;
    }
    return good;
}

/* NULL: answered. */
static json_t *take_words(struct http_call *call, const char *list)
{
    json_t *words = json_array();
    char word[WORD_LIST_WORD_SIZE];
    bool good = true;

    for (const char *at = list; good && word_list_next(&at, word);) {
        good = word[0] != '\0' && json_array_size(words) < RESCHEDULING_WORDS_MAX &&
               json_array_append_new(words, json_string(word)) == 0;
    }
    if (!good || json_array_size(words) == 0) {
        api_refuse_input(call, NULL, "give a name, or up to %d ids with commas between them",
                         RESCHEDULING_WORDS_MAX);
        json_decref(words);
        return NULL;
    }
    return words;
}

void api_reschedule(struct api *api, struct http_call *call, const char *words)
{
    struct rescheduling_time time = {0};
    bool urgent = false;
    json_t *list = api_params(call, NULL, 0) && take_body(call, &time, &urgent)
                       ? take_words(call, words)
                       : NULL;

    if (list != NULL) {
        json_t *body = json_pack("{s:o,s:I,s:I,s:I,s:b}", "words", list, "starts_ms",
                                 (json_int_t)time.starts_ms, "ends_ms", (json_int_t)time.ends_ms,
                                 "ttl_s", (json_int_t)time.ttl_s, "urgent", (int)urgent);
        reading_start(api, call, "", &(struct reading){.body = body}, move_bookings);
    }
}
