/*
 * api_read - regions, machines, members and limits: from what the dash knows itself.
 *
 * The state's lock is held to copy, in pieces; JSON is made outside of it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/output/shape.h"
#include "dash/api/api_internal.h"
#include "dash/api/conditions.h"
#include "dash/api/machine_page.h"
#include "dash/api/machine_search.h"
#include "dash/api/task.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/model/machine.h"

enum {
    SCAN_MAX = 1 << 17, /* indices that one request looks at: then its page ends early */
};

static json_t *stale_of(int64_t stale_ms)
{
    return stale_ms == INT64_MAX ? json_null() : json_integer(stale_ms);
}

static json_t *region_of(const struct picture_region *r)
{
    return json_pack("{s:o,s:o,s:o,s:o,s:o,s:o,s:i,s:i,s:i,s:o,s:o,s:o,s:o,s:o,s:o}", "code",
                     shape_text(r->code), "city", shape_text(r->city), "country",
                     shape_text(r->country), "status", shape_text(r->status), "latitude",
                     r->has_position ? json_real(r->latitude) : json_null(), "longitude",
                     r->has_position ? json_real(r->longitude) : json_null(), "machines",
                     (int)r->machines, "cordoned", (int)r->cordoned, "unreachable",
                     (int)r->unreachable, "cores_total", api_number(r->cores_total), "cores_free",
                     api_number(r->cores_free), "millicores_free", api_number(MILLICORES_FREE(r)),
                     "memory_total", api_number(r->memory_total_bytes), "memory_free",
                     api_number(r->memory_free_bytes), "stale_ms", stale_of(r->stale_ms));
}

void api_get_regions(struct api *api, struct http_call *call, const char *rest)
{
    struct dash_state *state = api->state;
    struct picture_region *copies = NULL;
    json_t *array = json_array();
    uint32_t count = 0;

    (void)rest;
    if (!api_params(call, NULL, 0)) {
        json_decref(array);
        return;
    }
    copies = calloc(PICTURE_REGIONS_MAX, sizeof *copies);
    FLY_CHECK(copies != NULL);
    (void)pthread_mutex_lock(&state->lock);
    count = picture_region_count(state->picture);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = *picture_region_at(state->picture, i);
    }
    (void)pthread_mutex_unlock(&state->lock);
    for (uint32_t i = 0; i < count; i++) {
        api_append(&array, region_of(&copies[i]));
    }
    free(copies);
    api_reply(call, 200, NULL, json_pack("{s:o}", "regions", array));
}

struct scan {
    uint32_t region; /* PICTURE_NONE: all */
    char part[EVENT_NAME_SIZE];
    char where[FLY_WHERE_SIZE];
    struct machine_search search;
    bool omits_holders;
    bool omits_hosts;
    uint32_t at; /* next index to look at */
    uint32_t limit;
    struct machine_page_row *rows;
    uint32_t count;
    bool more;
};

static bool wanted(const struct scan *scan, const struct picture *p, uint32_t index,
                   struct picture_machine *out)
{
    if (picture_cell(p, index) == 0 ||
        (scan->region != PICTURE_NONE && picture_machine_region(p, index) != scan->region)) {
        return false;
    }
    return picture_machine(p, index, out) &&
           where_matches(scan->where, picture_details(p, index)->labels, out->name) &&
           (scan->part[0] == '\0' || strcasestr(out->name, scan->part) != NULL) &&
           machine_search_matches(&scan->search, p, index, out);
}

/* Fills the page; `at` is then where the next one begins. */
static void scan_run(struct scan *scan, struct dash_state *state)
{
    uint32_t looked = 0;

    scan->more = true;
    while (scan->more && scan->count < scan->limit && looked < SCAN_MAX) {
        (void)pthread_mutex_lock(&state->lock);
        const struct picture *p = state->picture;
        uint32_t end = picture_count(p);
        for (uint32_t n = 0; n < API_SCAN_PIECE && scan->at < end && scan->count < scan->limit;
             n++) {
            struct machine_page_row *row = &scan->rows[scan->count];
            if (wanted(scan, p, scan->at, &row->machine)) {
                machine_page_read_row(row, state, scan->at);
                scan->count += !(row->is_host && scan->omits_hosts);
            }
            scan->at++;
            looked++;
        }
        scan->more = scan->at < end;
        (void)pthread_mutex_unlock(&state->lock);
        dash_state_give_way(state);
    }
}

/* Of what these slices have the picture holds nothing. */
static json_t *unheard_of(struct dash_state *state)
{
    uint32_t tags[PICTURE_SLICES_MAX];
    uint32_t count = 0;
    json_t *array = json_array();

    (void)pthread_mutex_lock(&state->lock);
    for (uint32_t i = 0; i < state->heard_count; i++) {
        if (state->heard[i].stale_ms == INT64_MAX) {
            tags[count++] = state->heard[i].slice;
        }
    }
    (void)pthread_mutex_unlock(&state->lock);
    for (uint32_t i = 0; i < count; i++) {
        char slice[8];
        (void)snprintf(slice, sizeof slice, "%06x", tags[i] & 0xffffff);
        api_append(&array, json_string(slice));
    }
    return array;
}

static void reply_machines(struct api *api, struct http_call *call, struct scan *scan)
{
    struct machine_page page = {.omits_holders = scan->omits_holders};
    char next[24];

    page.rows = scan->rows = reallocarray(NULL, scan->limit, sizeof *scan->rows);
    FLY_CHECK(scan->rows != NULL);
    scan_run(scan, api->state);
    page.count = scan->count;
    machine_page_read_hosts(&page, api->state);
    (void)snprintf(next, sizeof next, "%u", scan->at - 1);
    page.more = json_pack("{s:o,s:o,s:o*}", "next", scan->more ? json_string(next) : json_null(),
                          "unheard", unheard_of(api->state), "search_where",
                          scan->search.word_count == 0 && scan->search.where[0] != '\0'
                              ? shape_text(scan->search.where)
                              : NULL);
    api_reply_machine_page(api, call, page);
}

/* Runs on a thread of the pool. */
static void find_holders(struct task *task, struct session *session)
{
    struct scan *scan = task->user;

    machine_search_fetch(&scan->search, session);
}

/* Without the holders, a search still finds everything else. */
static void on_holders(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    struct scan *scan = task->user;

    if (call != NULL) {
        reply_machines(task->api, call, scan);
    }
    holders_fini(&scan->search.holders);
    free(scan);
    task_destroy(task);
}

static void search_holders_first(struct api *api, struct http_call *call, const struct scan *scan)
{
    struct task *task = task_create_launch(api, http_token(call), on_holders);
    struct scan *copy = malloc(sizeof *copy);

    FLY_CHECK(copy != NULL);
    *copy = *scan;
    task->run = find_holders;
    task->user = copy;
    task->action.until_ms = fly_clock_boot_ms() + HOLDERS_PAGE_MS;
    task->call = http_defer(call);
    if (!task_submit(task)) {
        on_holders(task);
    }
}

/* Reads a parameter whose default is true. False: the call has its response. */
static bool take_omission(struct http_call *call, const char *name, const char *text, bool *omits)
{
    *omits = strcmp(text, "false") == 0;
    if (!*omits && text[0] != '\0' && strcmp(text, "true") != 0) {
        api_refuse_input(call, NULL, "%s must be true or false", name);
        return false;
    }
    return true;
}

void api_get_machines(struct api *api, struct http_call *call, const char *rest)
{
    char region[API_CODE_SIZE] = "";
    char search[MACHINE_SEARCH_SIZE] = "";
    char after[24] = "";
    char limit[24] = "";
    char reservations[8] = "";
    char hosts[8] = "";
    struct scan scan = {.region = PICTURE_NONE};
    const struct api_param params[] = {{"region", region, sizeof region},
                                       {"q", scan.part, sizeof scan.part},
                                       {"search", search, sizeof search},
                                       {"where", scan.where, sizeof scan.where},
                                       {"reservations", reservations, sizeof reservations},
                                       {"hosts", hosts, sizeof hosts},
                                       {"after", after, sizeof after},
                                       {"limit", limit, sizeof limit}};
    uint64_t number = API_PAGE_DEFAULT;
    uint64_t last = UINT64_MAX;

    (void)rest;
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "limit", limit, 1, API_PAGE_MAX, &number) ||
        !api_param_number(call, "after", after, 0, PICTURE_MACHINES_MAX - 1, &last) ||
        !api_region(call, region) || !api_check_where(call, scan.where) ||
        (region[0] != '\0' && !api_region_find(api, call, region, &scan.region)) ||
        !take_omission(call, "reservations", reservations, &scan.omits_holders) ||
        !take_omission(call, "hosts", hosts, &scan.omits_hosts)) {
        return;
    }
    scan.limit = (uint32_t)number;
    scan.at = last == UINT64_MAX ? 0 : (uint32_t)last + 1;
    machine_search_parse(&scan.search, search);
    if (scan.search.word_count > 0) {
        search_holders_first(api, call, &scan);
    } else {
        reply_machines(api, call, &scan);
    }
}

static json_t *roles_of(const char *roles)
{
    json_t *array = json_array();

    while (*roles != '\0') {
        size_t size = strcspn(roles, ",");
        char one[64];
        (void)snprintf(one, sizeof one, "%.*s", (int)size, roles);
        if (one[0] != '\0') {
            api_append(&array, shape_text(one));
        }
        roles += size + (roles[size] == ',' ? 1 : 0);
    }
    return array;
}

static json_t *slices_of(const struct dash_member *m)
{
    json_t *array = json_array();

    for (size_t i = 0; i < m->slice_count && i < FLY_ARRAY_COUNT(m->slices); i++) {
        char slice[8];
        (void)snprintf(slice, sizeof slice, "%06x", m->slices[i].tag & 0xffffff);
        api_append(&array,
                   json_pack("{s:s,s:o}", "slice", slice, "epoch", api_number(m->slices[i].epoch)));
    }
    return array;
}

static json_t *member_of(const struct dash_member *m)
{
    char since[FLY_TIME_TEXT_SIZE];

    fly_time_format(m->since_ms, since);
    return json_pack(
        "{s:o,s:o,s:o,s:o,s:b,s:b,s:b,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "name",
        shape_text(m->name), "region", m->region[0] != '\0' ? shape_text(m->region) : json_null(),
        "roles", roles_of(m->roles), "state", shape_text(m->state), "serving", (int)m->serving,
        "self", (int)m->self, "runs", (int)m->runs, "address", shape_text(m->address), "version",
        shape_text(m->version), "note", shape_text(m->note), "rtt_us",
        m->rtt_us != 0 ? api_number(m->rtt_us) : json_null(), "since",
        m->since_ms > 0 ? json_string(since) : json_null(), "generation", api_number(m->generation),
        "slices", slices_of(m), "http", shape_text_or_null(m->http));
}

void api_get_members(struct api *api, struct http_call *call, const char *rest)
{
    struct dash_state *state = api->state;
    struct dash_member *copies = NULL;
    json_t *array = NULL;
    size_t count = 0;

    (void)rest;
    if (!api_params(call, NULL, 0)) {
        return;
    }
    copies = calloc(DASH_MEMBERS_MAX, sizeof *copies);
    FLY_CHECK(copies != NULL);
    (void)pthread_mutex_lock(&state->lock);
    count = state->member_count < DASH_MEMBERS_MAX ? state->member_count : DASH_MEMBERS_MAX;
    if (count > 0) {
        memcpy(copies, state->members, count * sizeof *copies);
    }
    (void)pthread_mutex_unlock(&state->lock);
    array = json_array();
    for (size_t i = 0; i < count; i++) {
        api_append(&array, member_of(&copies[i]));
    }
    free(copies);
    api_reply(call, 200, NULL, json_pack("{s:o}", "members", array));
}

void api_get_limits(struct api *api, struct http_call *call, const char *rest)
{
    struct limits_left left = {0};
    json_t *vms_max = json_null();
    json_t *vms = json_null();
    uint64_t count = 0;

    (void)rest;
    if (!api_params(call, NULL, 0)) {
        return;
    }
    left = limits_look(api->limits, http_remote(call), fly_clock_boot_ms());
    if (api->vms != NULL) {
        (void)pthread_mutex_lock(&api->vms_lock);
        vms_max = api_number(limits_vms_max(api->vms));
        if (limits_vms_count(api->vms, &count)) {
            vms = api_number(count);
        }
        (void)pthread_mutex_unlock(&api->vms_lock);
    }
    api_reply(call, 200, NULL,
              json_pack("{s:I,s:I,s:I,s:o,s:o,s:i,s:i}", "launches_per_minute",
                        (json_int_t)limits_per_minute(api->limits), "launches_left",
                        (json_int_t)left.left, "retry_after_ms", (json_int_t)left.retry_ms,
                        "vms_max", vms_max, "vms", vms, "cooldown_success_ms",
                        API_COOLDOWN_SUCCESS_MS, "cooldown_failure_ms", API_COOLDOWN_FAILURE_MS));
}
