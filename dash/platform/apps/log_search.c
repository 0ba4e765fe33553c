/*
 * log_search - GET /v1/apps/{name}/logs: the newest matching lines of all replicas, including those
 * that were destroyed. It reads one log after another, and keeps only one page in memory.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/absent_host.h"
#include "client/lib/app_build_log.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/log_filter.h"
#include "client/lib/logs.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "dash/api/input.h"
#include "dash/platform/apps/reading_app.h"
#include "dash/platform/platform_internal.h"
#include "fly/v1/app_logs.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/app/app_life.h"

enum {
    LIMIT_DEFAULT = 200,
    LIMIT_MAX = 1000,
    SEARCH_SIZE = 1024,
    KEY_SIZE = 80,
    NUMBER_SIZE = 16,
    FIRST_ANSWER_MS = 1000, /* a host that refuses for this long is skipped */
    LOG_MS = 5000,
    WARNINGS_MAX = 10,
};

struct source {
    const char *vm;
    const char *machine;
    const char *process;
    uint32_t release;
    int64_t ended_ms; /* 0: it may still print */
    bool unreachable;
};

struct line {
    char key[KEY_SIZE]; /* TIME/VM/OFFSET, which orders all lines and is the cursor */
    const struct source *source;
    uint64_t offset;
    size_t size;
    char text[];
};

struct search {
    struct log_filter filter;
    const char *process;
    const char *before;
    uint32_t release;
    size_t limit;
    /* After `trim`, the newest first. One line more than the limit shows that older ones exist. */
    struct line *lines[2 * LIMIT_MAX + 2];
    size_t count;
    char floor[KEY_SIZE]; /* no line below this key is needed */
    json_t *warnings;
    /* the log that is being read */
    const struct source *source;
    struct logs logs;
    char time[FLY_TIME_TEXT_SIZE]; /* of its last line */
};

static int newest_first(const void *a, const void *b)
{
    return strcmp((*(struct line *const *)b)->key, (*(struct line *const *)a)->key);
}

static void trim(struct search *s)
{
    qsort((void *)s->lines, s->count, sizeof(struct line *), newest_first);
    while (s->count > s->limit + 1) {
        free(s->lines[--s->count]);
    }
    if (s->count > s->limit) {
        memcpy(s->floor, s->lines[s->limit]->key, sizeof s->floor);
    }
}

static void put(void *user, const char *text, size_t size)
{
    struct search *s = user;
    char key[KEY_SIZE];

    if (log_filter_text_offset(text, size) != 0) { /* else it continues a very long line */
        (void)snprintf(s->time, sizeof s->time, "%.*s", (int)strcspn(text, " "), text);
    }
    if (!log_filter_passes(&s->filter, text, size)) {
        return;
    }
    (void)snprintf(key, sizeof key, "%s/%.16s/%016" PRIx64, s->time, s->source->vm, s->logs.since);
    if (strcmp(key, s->floor) < 0 || (s->before[0] != '\0' && strcmp(key, s->before) >= 0)) {
        return;
    }
    struct line *line = malloc(sizeof *line + size + 1);
    FLY_CHECK(line != NULL);
    *line = (struct line){.source = s->source, .offset = s->logs.since, .size = size};
    memcpy(line->key, key, sizeof key);
    memcpy(line->text, text, size + 1);
    s->lines[s->count++] = line;
    if (s->count == 2 * s->limit + 2) {
        trim(s);
    }
}

static bool more(void *user)
{
    const struct search *s = user;

    return s->filter.until[0] == '\0' || strcmp(s->time, s->filter.until) < 0;
}

static void warn(struct search *s, json_t *text)
{
    if (json_array_size(s->warnings) < WARNINGS_MAX) {
        (void)json_array_append(s->warnings, text);
    }
    json_decref(text);
}

static bool is_wanted(const struct search *s, const struct source *source)
{
    char ended[FLY_TIME_TEXT_SIZE];

    fly_time_format(source->ended_ms, ended);
    return (s->release == 0 || s->release == source->release) &&
           (s->process[0] == '\0' || strcmp(s->process, source->process) == 0) &&
           (source->ended_ms == 0 ||
            (strcmp(ended, s->filter.since) >= 0 && strncmp(ended, s->floor, strlen(ended)) >= 0));
}

static void read_log(struct search *s, struct task *task, struct session *session,
                     const struct source *source)
{
    const int64_t left_ms = task->until_ms - fly_clock_boot_ms();
    const bool tail =
        s->filter.search == NULL && s->filter.until[0] == '\0' && s->before[0] == '\0';
    struct failure failure = {0};

    if (source->unreachable || left_ms <= 0) {
        warn(s, json_sprintf("The log of replica %s on %s is missing: %s.", source->vm,
                             source->machine,
                             source->unreachable ? "the host is unreachable"
                                                 : "the search took too long, so narrow it"));
        return;
    }
    s->source = source;
    s->time[0] = '\0';
    s->logs = (struct logs){.session = session,
                            .vm = source->vm,
                            .last_lines = tail ? (uint32_t)s->limit + 1 : 0,
                            .timeout_ms = left_ms < LOG_MS ? left_ms : LOG_MS,
                            .first_ms = FIRST_ANSWER_MS,
                            .put = put,
                            .more = more,
                            .user = s};
    const enum fly_status status = logs_read(&s->logs, &failure);
    if (status != FLY_OK && status != FLY_NOT_FOUND) { /* a replica that never ran has no log */
        warn(s, json_sprintf("The log of replica %s on %s is incomplete: %s.", source->vm,
                             source->machine, failure.message));
    }
    failure_fini(&failure);
    trim(s);
}

static void put_build_line(void *user, const char *line, size_t size, uint64_t next)
{
    struct search *s = user;

    s->logs.since = next;
    put(s, line, size);
}

static void read_build_log(struct search *s, const Fly__V1__App *app)
{
    static const struct source build = {.vm = "", .machine = "", .process = APP_BUILD_PROCESS};

    if (is_wanted(s, &build)) {
        s->source = &build;
        app_build_log_read(app, 0, 0, put_build_line, s);
        trim(s);
    }
}

/* --- which logs exist --- */

static int latest_first(const void *a, const void *b)
{
    const uint64_t x = (uint64_t)((const struct source *)a)->ended_ms - 1; /* 0 is the latest */
    const uint64_t y = (uint64_t)((const struct source *)b)->ended_ms - 1;

    return (x < y) - (x > y);
}

/* Returns their number. `out` has room for all replicas and retained logs. */
static size_t list_sources(const Fly__V1__AppStatus *status,
                           const Fly__V1__RetainedLogsReply *retained, struct source *out)
{
    const Fly__V1__AppRelease *release = shape_app_release(status->app);
    const char *first =
        release != NULL && release->n_processes > 0 ? release->processes[0]->name : "";
    size_t count = 0;

    for (size_t i = 0; i < retained->n_logs; i++) {
        const Fly__V1__RetainedLog *log = retained->logs[i];
        if (log->release_ms > app_logs_begin_ms(status->app)) {
            out[count++] = (struct source){
                log->vm,      log->machine,  log->process[0] != '\0' ? log->process : first,
                log->release, log->ended_ms, false};
        }
    }
    const size_t destroyed = count;
    for (size_t i = 0; i < status->n_replicas; i++) {
        const Fly__V1__AppReplica *r = status->replicas[i];
        bool listed = r->vm == NULL;
        for (size_t k = 0; k < destroyed && !listed; k++) {
            listed = strcmp(out[k].vm, r->vm->id) == 0;
        }
        if (!listed) {
            out[count++] =
                (struct source){r->vm->id,  r->vm->machine,
                                r->process, r->release,
                                0,          r->vm->reason == FLY__V1__VM_REASON__VM_REASON_HOST};
        }
    }
    qsort(out, count, sizeof *out, latest_first);
    return count;
}

/* --- the response --- */

static json_t *line_json(const struct line *line)
{
    const size_t offset = log_filter_text_offset(line->text, line->size);
    const size_t time = strcspn(line->key, "/");
    const char *from = offset != 0 ? line->text + time + 1 : "";
    char *shown = malloc(4 * line->size + 1);

    FLY_CHECK(shown != NULL);
    (void)text_show(line->text + offset, line->size - offset, shown);
    json_t *object =
        json_pack("{s:s%,s:s%,s:s,s:o,s:o,s:o,s:o,s:o}", "time", line->key, time, "from", from,
                  strspn(from, "abcdefghijklmnopqrstuvwxyz"), "text", shown, "vm",
                  shape_text(line->source->vm), "offset", api_number(line->offset), "machine",
                  shape_text(line->source->machine), "process", shape_text(line->source->process),
                  "release", api_number(line->source->release));
    free(shown);
    return object;
}

/* Frees the lines. */
static json_t *page_json(struct search *s)
{
    json_t *next = s->count > s->limit ? json_string(s->lines[s->limit - 1]->key) : json_null();
    json_t *lines = json_array();

    for (size_t i = s->count; i > 0; i--) {
        if (i <= s->limit) {
            api_append(&lines, line_json(s->lines[i - 1]));
        }
        free(s->lines[i - 1]);
    }
    return json_pack("{s:o,s:o,s:o}", "lines", lines, "next", next, "warnings", s->warnings);
}

static json_t *search_all(struct task *task, struct session *session,
                          const Fly__V1__AppStatus *status,
                          const Fly__V1__RetainedLogsReply *retained)
{
    const json_t *query = ((const struct reading *)task->user)->body;
    struct source *sources = calloc(status->n_replicas + retained->n_logs + 1, sizeof *sources);
    struct search s = {.filter.search = json_string_value(json_object_get(query, "q")),
                       .process = input_text(query, "process"),
                       .before = input_text(query, "before"),
                       .release = (uint32_t)input_number(query, "release"),
                       .limit = input_number(query, "limit"),
                       .warnings = json_array()};

    FLY_CHECK(sources != NULL);
    (void)fly_copy_string(s.filter.since, sizeof s.filter.since, input_text(query, "since"));
    (void)fly_copy_string(s.filter.until, sizeof s.filter.until, input_text(query, "until"));
    for (size_t i = 0; i < retained->n_unreachable; i++) {
        warn(&s, json_sprintf("Host %s is unreachable, so its logs are missing.",
                              retained->unreachable[i]));
    }
    for (size_t i = 0; i < retained->n_absent; i++) {
        warn(&s, json_sprintf("Host %s is not running, so its logs are missing.",
                              absent_host_name(retained->absent[i])));
    }
    read_build_log(&s, status->app);
    const size_t count = list_sources(status, retained, sources);
    for (size_t i = 0; i < count; i++) {
        if (is_wanted(&s, &sources[i])) {
            read_log(&s, task, session, &sources[i]);
        }
    }
    json_t *page = page_json(&s);
    free(sources);
    return page;
}

static void read_logs(struct task *task, struct session *session)
{
    struct reading *reading = task->user;
    Fly__V1__RetainedLogsRequest request = FLY__V1__RETAINED_LOGS_REQUEST__INIT;
    const Fly__V1__App *app = reading_record(task, session);
    struct rpc_reply record = {0};

    if (app == NULL) {
        if (task->status == FLY_OK) {
            reading_fail_without_record(task);
        }
        return;
    }
    rpc_reply_move(&record, &task->reply);
    request.app = app->name;
    request.owner = app->owner;
    /* this call refuses a user who may not read the app's logs */
    if (reading_call(task, session, &rpc_app_logs_retained, &request.base)) {
        reading->result =
            search_all(task, session, ((const Fly__V1__GetAppReply *)record.message)->status,
                       (const Fly__V1__RetainedLogsReply *)task->reply.message);
    }
    rpc_reply_fini(&record);
}

/* --- the request --- */

static bool take_time(struct http_call *call, const char *name, const char *text,
                      char out[static FLY_TIME_TEXT_SIZE])
{
    int64_t ms = 0;

    if (!api_param_moment(call, name, text, &ms)) {
        return false;
    }
    if (ms != 0) {
        fly_time_format(ms, out);
    }
    return true;
}

void api_search_logs(struct api *api, struct http_call *call, const char *rest)
{
    char search[SEARCH_SIZE] = "";
    char since[KEY_SIZE] = "";
    char until[KEY_SIZE] = "";
    char before[KEY_SIZE] = "";
    char process[FLY_NAME_SIZE] = "";
    char release[NUMBER_SIZE] = "";
    char limit[NUMBER_SIZE] = "";
    const struct api_param params[] = {
        {"q", search, sizeof search},         {"since", since, sizeof since},
        {"until", until, sizeof until},       {"before", before, sizeof before},
        {"process", process, sizeof process}, {"release", release, sizeof release},
        {"limit", limit, sizeof limit}};
    struct log_filter filter = {.search = NULL};
    uint64_t release_number = 0;
    uint64_t limit_number = LIMIT_DEFAULT;

    if (!input_app_name(call, rest) || !api_params(call, params, FLY_ARRAY_COUNT(params)) ||
        !api_param_number(call, "release", release, 1, UINT32_MAX, &release_number) ||
        !api_param_number(call, "limit", limit, 1, LIMIT_MAX, &limit_number) ||
        !take_time(call, "since", since, filter.since) ||
        !take_time(call, "until", until, filter.until)) {
        return;
    }
    if (!log_filter_has_period(&filter)) {
        api_refuse_input(call, "", "until must be later than since");
        return;
    }
    json_t *query =
        json_pack("{s:s*,s:s,s:s,s:s,s:s,s:I,s:I}", "q", search[0] != '\0' ? search : NULL, "since",
                  filter.since, "until", filter.until, "before", before, "process", process,
                  "release", (json_int_t)release_number, "limit", (json_int_t)limit_number);
    if (query == NULL || input_has(query, "q") != (search[0] != '\0')) {
        json_decref(query);
        api_refuse_input(call, "", "the parameters must be UTF-8 text");
    } else {
        reading_start(api, call, rest, &(struct reading){.body = query, .pending = true},
                      read_logs);
    }
}
