/*
 * timeline - GET /v1/timeline: the first machines of a search by name, each with its holders, its
 * bookings, and the times at which it is free.
 *
 * The picture chooses the machines, so the slices are asked only about those of the answer.
 */
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "dash/api/machine_search.h"
#include "dash/api/reading.h"
#include "dash/api/sharing/awaited.h"
#include "dash/api/sharing/holdings.h"
#include "dash/api/sharing/lane.h"
#include "dash/api/sharing_routes.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/machine.h"
#include "proto/model/teams.h"

enum { LANES_DEFAULT = 50, TIME_SIZE = 64, WEEK_MS = 7 * 24 * 3600 * 1000 };

struct timeline {
    struct lane_view view;
    char subject[TOKEN_SUBJECT_SIZE];
    char teams[FLY_TEAMS_SIZE];
    struct machine_search search;
    char show[8];
    uint32_t limit;
    int64_t starts_ms; /* not 0: it has only machines that could be booked until `ends_ms` */
    int64_t ends_ms;

    Fly__V1__CandidatesReply *bookable; /* the task's reply, sorted by name */
    struct holdings on_hosts;
    struct machine_page page;
    struct machine_page_row **best; /* 2 * limit of the page's rows; the first `count` are taken */
    uint32_t count;
    bool is_trimmed;               /* the first `limit` are sorted */
    uint32_t rooms[LANE_FREE + 1]; /* of all machines that the search finds */
    uint32_t matching;             /* those of them that the other filters leave */
    json_t *with_room;             /* names, until the line has been asked about them */
    char *text;
};

/* --- what the choice needs from other nodes --- */

/* False: the task has failed. */
static bool fetch(struct task *task, struct session *session, struct holdings_query query,
                  struct holdings *out)
{
    query.timeout_ms = API_TIMEOUT_MS / 2;
    task->status = holdings_fetch(out, session, &query);
    if (task->status != FLY_OK) {
        task->failure = out->failure;
        out->failure = (struct failure){0};
    }
    return task->status == FLY_OK;
}

/* An admin gets any machine by its name, which is how a lane is reserved. */
static bool fetch_teams(struct task *task, struct session *session, struct timeline *t)
{
    const struct holdings_query query = {.kinds = HOLDINGS_OF(HOLDING_TEAM), .user = t->subject};
    struct holdings own = {.count = 0};
    const bool good = t->view.is_admin || fetch(task, session, query, &own);

    t->view.teams = t->view.is_admin ? TEAMS_ALL : t->teams;
    for (size_t i = 0; i < own.count; i++) {
        (void)teams_add(t->teams, own.items[i].membership->team);
    }
    holdings_fini(&own);
    return good;
}

/* A host gets a lane only while somebody has a reservation on it. */
static bool fetch_hosts(struct task *task, struct session *session, struct timeline *t)
{
    machine_page_read_hosts(&t->page, task->api->state);
    const char **names = (const char **)calloc(t->page.host_count + 1, sizeof *names);
    const struct holdings_query query = {.kinds = HOLDINGS_OF(HOLDING_RESERVATION),
                                         .machines = names,
                                         .machine_count = t->page.host_count};

    FLY_CHECK(names != NULL);
    for (uint32_t i = 0; i < t->page.host_count; i++) {
        names[i] = t->page.hosts[i].machine;
    }
    const bool good = t->page.host_count == 0 || fetch(task, session, query, &t->on_hosts);

    free((void *)names);
    return good;
}

static int by_machine(const void *left, const void *right)
{
    return strcmp((*(Fly__V1__Candidate *const *)left)->machine,
                  (*(Fly__V1__Candidate *const *)right)->machine);
}

static bool fetch_bookable(struct task *task, struct session *session, struct timeline *t)
{
    Fly__V1__CandidatesRequest request = FLY__V1__CANDIDATES_REQUEST__INIT;

    request.whole_machine = true;
    request.where = t->search.where;
    request.count = API_PAGE_MAX;
    request.starts_at_ms = t->starts_ms;
    request.ends_at_ms = t->ends_ms;
    if (!reading_call(task, session, &rpc_edge_candidates, &request.base)) {
        return false;
    }
    t->bookable = (Fly__V1__CandidatesReply *)task->reply.message;
    if (t->bookable->n_candidates > 0) {
        qsort((void *)t->bookable->candidates, t->bookable->n_candidates, sizeof(void *),
              by_machine);
    }
    return true;
}

/* --- the choice --- */

static bool is_bookable(const struct timeline *t, char *name)
{
    const Fly__V1__Candidate *key = &(Fly__V1__Candidate){.machine = name};

    return t->bookable->n_candidates > 0 &&
           bsearch((const void *)&key, (const void *)t->bookable->candidates,
                   t->bookable->n_candidates, sizeof(void *), by_machine) != NULL;
}

static bool has_lane(const struct timeline *t, const struct machine_page_row *row)
{
    for (size_t i = 0; row->is_host && i < t->on_hosts.count; i++) {
        if (strcmp(t->on_hosts.items[i].machine, row->machine.name) == 0) {
            return true;
        }
    }
    return !row->is_host;
}

/* As people count: pi-2 comes before pi-10. */
static int by_name(const void *left, const void *right)
{
    return strverscmp((*(struct machine_page_row *const *)left)->machine.name,
                      (*(struct machine_page_row *const *)right)->machine.name);
}

static void trim(struct timeline *t)
{
    qsort((void *)t->best, t->count, sizeof(void *), by_name);
    t->is_trimmed = t->count >= t->limit;
    t->count = t->is_trimmed ? t->limit : t->count;
}

/* With the state's lock. */
static void consider(struct timeline *t, const struct dash_state *state, uint32_t index)
{
    struct machine_page_row *row = t->best[t->count];

    if (picture_cell(state->picture, index) == 0 ||
        !picture_machine(state->picture, index, &row->machine) ||
        !machine_search_matches(&t->search, state->picture, index, &row->machine)) {
        return;
    }
    machine_page_read_row(row, state, index);
    if (!has_lane(t, row)) {
        return;
    }
    const enum lane_room room = lane_room(row, &t->view);

    t->rooms[room]++;
    if (room != LANE_TAKEN && t->view.awaited == NULL &&
        json_array_size(t->with_room) < AWAITED_MACHINES_MAX) {
        (void)json_array_append_new(t->with_room, json_string(row->machine.name));
    }
    if ((t->show[0] != '\0' && (strcmp(t->show, "taken") == 0) != (room == LANE_TAKEN)) ||
        (t->bookable != NULL && !is_bookable(t, row->machine.name))) {
        return;
    }
    t->matching++;
    t->count += !t->is_trimmed || by_name(&row, &t->best[t->limit - 1]) < 0;
    if (t->count == 2 * t->limit) {
        trim(t);
    }
}

static void scan(struct timeline *t, struct dash_state *state)
{
    memset(t->rooms, 0, sizeof t->rooms);
    t->count = t->matching = 0;
    t->is_trimmed = false;
    for (uint32_t at = 0, end = 1; at < end; dash_state_give_way(state)) {
        (void)pthread_mutex_lock(&state->lock);
        end = picture_count(state->picture);
        for (uint32_t n = 0; n < API_SCAN_PIECE && at < end; n++) {
            consider(t, state, at++);
        }
        (void)pthread_mutex_unlock(&state->lock);
    }
    trim(t);
}

static void choose(struct timeline *t, struct dash_state *state, struct session *session)
{
    t->page.rows = reallocarray(NULL, 2 * (size_t)t->limit, sizeof *t->page.rows);
    t->best = (struct machine_page_row **)calloc(2 * (size_t)t->limit, sizeof(void *));
    FLY_CHECK(t->page.rows != NULL && t->best != NULL);
    for (uint32_t i = 0; i < 2 * t->limit; i++) {
        t->best[i] = &t->page.rows[i];
    }
    t->with_room = json_array();
    scan(t, state);
    t->view.awaited = awaited_fetch(session, t->with_room);
    if (json_object_size(t->view.awaited) > 0) {
        scan(t, state);
    }
}

/* --- the answer --- */

static void put_period(struct json_out *out, const Fly__V1__CandidatesReply *bookable)
{
    json_out_object(out, "period");
    json_out_number(out, "machines", bookable->machines);
    json_out_bool(out, "truncated", bookable->machines > bookable->n_candidates);
    json_out_number(out, "over_quota", bookable->over_quota);
    json_out_number(out, "awaited", bookable->awaited);
    json_out_value(out, "absent", shape_absent_peers(bookable->absent, bookable->n_absent));
    json_out_close(out);
}

static char *write_answer(const struct timeline *t, const struct holdings *holdings)
{
    struct json_out out = {.makes_tree = false};

    json_out_object(&out, NULL);
    json_out_array(&out, "lanes");
    for (uint32_t i = 0; i < t->count; i++) {
        lane_put(&out, &t->page, t->best[i], holdings, &t->view);
    }
    json_out_close(&out);
    json_out_number(&out, "matching", t->matching);
    json_out_number(&out, "machines",
                    t->rooms[LANE_TAKEN] + t->rooms[LANE_FREE_DEVICES] + t->rooms[LANE_FREE]);
    json_out_number(&out, "free", t->rooms[LANE_FREE]);
    json_out_number(&out, "with_free_devices", t->rooms[LANE_FREE_DEVICES]);
    json_out_text_if_any(&out, "search_where", t->search.word_count == 0 ? t->search.where : "");
    if (t->bookable != NULL) {
        put_period(&out, t->bookable);
    }
    json_out_value(&out, "absent", shape_holdings_absent(holdings));
    json_out_close(&out);
    return json_out_take_text(&out);
}

/* Without any lane, it still asks, to learn which peers are absent. */
static void fill_lanes(struct task *task, struct session *session, struct timeline *t)
{
    const char **names = (const char **)calloc(t->count + 1, sizeof *names);
    const struct holdings_query query = {.kinds = HOLDINGS_STARTED | HOLDINGS_BOOKED,
                                         .machines = names,
                                         .machine_count = t->count > 0 ? t->count : 1};
    struct holdings holdings = {.count = 0};

    FLY_CHECK(names != NULL);
    names[0] = "";
    for (uint32_t i = 0; i < t->count; i++) {
        names[i] = t->best[i]->machine.name;
    }
    if (fetch(task, session, query, &holdings)) {
        t->text = write_answer(t, &holdings);
    }
    holdings_fini(&holdings);
    free((void *)names);
}

/* Runs on a thread of the pool. */
static void run(struct task *task, struct session *session)
{
    struct timeline *t = task->user;

    machine_search_fetch(&t->search, session);
    if (fetch_teams(task, session, t) && fetch_hosts(task, session, t) &&
        (t->starts_ms == 0 || fetch_bookable(task, session, t))) {
        t->view.now_ms = fly_clock_wall_ms();
        choose(t, task->api->state, session);
        fill_lanes(task, session, t);
    }
}

static void on_ended(struct task *task)
{
    struct http_call *call = http_find(task->api->server, task->call);
    struct timeline *t = task->user;

    if (call == NULL) {
        free(t->text);
    } else if (task->status != FLY_OK) {
        api_refuse_failure(call, &task->failure, false, NULL, NULL);
    } else {
        api_reply_text(call, 200, NULL, t->text);
    }
    holders_fini(&t->search.holders);
    holdings_fini(&t->on_hosts);
    json_decref(t->with_room);
    json_decref(t->view.awaited);
    free(t->page.hosts);
    free(t->page.rows);
    free((void *)t->best);
    free(t);
    task_destroy(task);
}

/* False: answered. */
static bool take_query(struct http_call *call, struct timeline *t)
{
    char search[MACHINE_SEARCH_SIZE] = "";
    char limit[24] = "";
    char times[4][TIME_SIZE] = {""};
    const struct api_param params[] = {
        {"search", search, sizeof search}, {"show", t->show, sizeof t->show},
        {"limit", limit, sizeof limit},    {"since", times[0], TIME_SIZE},
        {"until", times[1], TIME_SIZE},    {"starts_at", times[2], TIME_SIZE},
        {"ends_at", times[3], TIME_SIZE}};
    uint64_t number = LANES_DEFAULT;

    t->view.since_ms = fly_clock_wall_ms();
    if (!api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "limit", limit, 1, FLY_LIST_MACHINES_MAX, &number) ||
        !api_param_exact_time(call, "since", times[0], &t->view.since_ms) ||
        !api_param_exact_time(call, "until", times[1], &t->view.until_ms) ||
        !api_param_exact_time(call, "starts_at", times[2], &t->starts_ms) ||
        !api_param_exact_time(call, "ends_at", times[3], &t->ends_ms)) {
        return false;
    }
    t->view.until_ms = times[1][0] != '\0' ? t->view.until_ms : t->view.since_ms + WEEK_MS;
    const char *fault =
        t->show[0] != '\0' && strcmp(t->show, "free") != 0 && strcmp(t->show, "taken") != 0
            ? "show must be free or taken"
        : (t->starts_ms == 0) != (t->ends_ms == 0) ? "starts_at and ends_at must be given together"
        : t->view.until_ms <= t->view.since_ms     ? "until must be later than since"
                                                   : NULL;
    if (fault != NULL) {
        api_refuse_input(call, "", "%s", fault);
    }
    t->limit = (uint32_t)number;
    machine_search_parse(&t->search, search);
    return fault == NULL;
}

void api_get_timeline(struct api *api, struct http_call *call, const char *rest)
{
    struct timeline *t = calloc(1, sizeof *t);

    (void)rest;
    FLY_CHECK(t != NULL);
    if (!take_query(call, t)) {
        free(t);
        return;
    }
    struct task *task = task_create_launch(api, http_token(call), on_ended);

    (void)fly_copy_string(t->subject, sizeof t->subject, http_who(call)->subject);
    t->view.subject = t->subject;
    t->view.is_admin = (http_who(call)->scopes & TOKEN_SCOPE_ADMIN) != 0;
    task->run = run;
    task->user = t;
    if (!api_submit(call, task)) {
        free(t);
    }
}
