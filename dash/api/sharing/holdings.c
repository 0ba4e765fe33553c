#include "dash/api/sharing/holdings.h"

#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/user_removal.h"
#include "dash/api/reading.h"
#include "proto/base/check.h"
#include "proto/model/word_list.h"

enum { KINDS_SIZE = 256 };

static bool has_item(const json_t *array, const json_t *item)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        if (json_equal(json_array_get(array, i), item)) {
            return true;
        }
    }
    return false;
}

json_t *shape_holdings_absent(const struct holdings *holdings)
{
    json_t *all = json_array();

    for (size_t i = 0; i < holdings->reply_count; i++) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)holdings->replies[i].message;
        if (page == NULL || page->base.descriptor != &fly__v1__list_reply__descriptor) {
            continue;
        }
        json_t *peers = shape_absent_peers(page->absent, page->n_absent);
        for (size_t k = 0; k < json_array_size(peers); k++) {
            if (!has_item(all, json_array_get(peers, k))) {
                (void)json_array_append(all, json_array_get(peers, k));
            }
        }
        json_decref(peers);
    }
    return all;
}

static json_t *holdings_json(const struct holdings *holdings)
{
    json_t *object = shape_holdings(holdings);
    json_t *silent = json_array();

    for (size_t i = 0; i < holdings->count; i++) {
        const struct holding *h = &holdings->items[i];
        json_t *item = json_array_get(json_object_get(object, "holdings"), i);
        (void)json_object_set_new(item, "ends_with_user",
                                  json_boolean((HOLDINGS_OF(h->kind) & USER_REMOVAL_ENDS) != 0));
        if (h->vm != NULL) {
            (void)json_object_set_new(item, "vm", api_vm(h->vm));
        }
    }
    for (size_t i = 0; i < holdings->silent_count; i++) {
        api_append(&silent, shape_text(holdings->silent[i]));
    }
    return api_merge(object, json_pack("{s:o,s:o}", "unreachable", silent, "absent",
                                       shape_holdings_absent(holdings)));
}

static const char *name_in(const struct reading *reading, const char *param)
{
    return json_object_get(reading->body, param) != NULL ? reading->name : NULL;
}

static void list_holdings(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    const char *machine = name_in(reading, "machine");
    const struct holdings_query query = {
        .kinds = (uint32_t)json_integer_value(json_object_get(reading->body, "kinds")),
        .user = name_in(reading, "user"),
        .machines = machine != NULL ? &machine : NULL,
        .machine_count = machine != NULL,
        .node = name_in(reading, "node"),
        .timeout_ms = API_TIMEOUT_MS / 2};
    struct holdings holdings = {.count = 0};
    const enum fly_status status = holdings_fetch(&holdings, session, &query);

    /* What is known still helps while the line or a slice does not answer. */
    if (status == FLY_OK || (status == FLY_UNAVAILABLE && holdings.incomplete != query.kinds)) {
        task->status = FLY_OK;
        reading->result = holdings_json(&holdings);
    } else {
        task->status = status;
        task->failure = holdings.failure;
        holdings.failure = (struct failure){0};
    }
    holdings_fini(&holdings);
}

/* False: answered. */
static bool take_kinds(struct http_call *call, const char *list, uint32_t *out)
{
    static const char *const words[] = {
#define ROW(name, word) [name] = (word),
        HOLDING_KINDS(ROW)
#undef ROW
    };
    char word[WORD_LIST_WORD_SIZE];

    *out = list[0] == '\0' ? HOLDINGS_ALL : 0;
    for (const char *at = list; list[0] != '\0' && word_list_next(&at, word);) {
        size_t kind = 0;
        while (kind < HOLDING_KIND_COUNT && strcmp(words[kind], word) != 0) {
            kind++;
        }
        if (kind == HOLDING_KIND_COUNT) {
            api_refuse_input(call, "for example, kinds=reservation,booking", "unknown kind '%.40s'",
                             word);
            return false;
        }
        *out |= HOLDINGS_OF(kind);
    }
    return true;
}

void api_get_holdings(struct api *api, struct http_call *call, const char *rest)
{
    char names[3][FLY_NAME_SIZE] = {""};
    char list[KINDS_SIZE] = "";
    const struct api_param params[] = {{"user", names[0], sizeof names[0]},
                                       {"machine", names[1], sizeof names[1]},
                                       {"node", names[2], sizeof names[2]},
                                       {"kinds", list, sizeof list}};
    uint32_t kinds = 0;
    size_t count = 0;
    size_t at = 0;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) || !take_kinds(call, list, &kinds)) {
        return;
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        count += names[i][0] != '\0';
        at = names[i][0] != '\0' ? i : at;
    }
    if (count != 1) {
        api_refuse_input(call, "/v1/holdings?user=ada",
                         "give exactly one of user, machine and node");
        return;
    }
    reading_start(api, call, names[at],
                  &(struct reading){.body = json_pack("{s:b,s:I}", params[at].name, true, "kinds",
                                                      (json_int_t)kinds)},
                  list_holdings);
}
