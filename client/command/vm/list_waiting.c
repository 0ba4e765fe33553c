#include "client/command/vm/list_waiting.h"

#include <string.h>
#include <strings.h>

#include "client/cli/print.h"
#include "client/lib/output/expected_start.h"
#include "client/lib/output/shape_line.h"
#include "client/lib/output/text.h"
#include "fly/v1/line.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/model/region_list.h"

enum { PAGES_MAX = 100, WANTS_SIZE = 1024 };

static bool has_word(const char *list, const char *wanted,
                     int (*compare)(const char *a, const char *b))
{
    char word[WORD_LIST_WORD_SIZE];

    for (const char *at = list; word_list_next(&at, word);) {
        if (compare(word, wanted) == 0) {
            return true;
        }
    }
    return false;
}

static bool matches(const struct waiting_filter *filter, const Fly__V1__Waiter *waiter)
{
    if (!waiter_is_complete(waiter)) {
        return false;
    }
    const Fly__V1__LaunchRequest *launch = waiter->demand->launch;

    return (filter->region[0] == '\0' || launch->region[0] == '\0' ||
            has_word(launch->region, filter->region, strcasecmp) ||
            has_word(launch->region, "any", strcasecmp)) &&
           strncmp(launch->name, filter->name_prefix, strlen(filter->name_prefix)) == 0 &&
           (filter->subject[0] == '\0' || strcmp(filter->subject, waiter->subject) == 0) &&
           (filter->label[0] == '\0' || has_word(launch->labels, filter->label, strcmp));
}

/* "2 x whole machine", or "4 cores, 6 GB, gpu=2" */
static void append_size(const Fly__V1__LaunchRequest *launch, uint32_t count, bool partial,
                        char out[static WANTS_SIZE], size_t *used)
{
    char size[COMMAND_SIZE_TEXT] = "whole machine";

    if (!launch->whole_machine) {
        command_size_text(launch->cores, launch->memory_bytes, RESERVATION_OF(launch), size);
    }
    if (count > 1) {
        fly_text_append(out, WANTS_SIZE, used, "%s%u x ", partial ? "up to " : "", count);
    }
    fly_text_append(out, WANTS_SIZE, used, "%s%s%s", size, launch->devices[0] != '\0' ? ", " : "",
                    launch->devices);
}

static void append_candidates(const Fly__V1__LaunchRequest *launch, char out[static WANTS_SIZE],
                              size_t *used)
{
    for (size_t i = 0; i < launch->n_candidates; i++) {
        fly_text_append(out, WANTS_SIZE, used, "%s%s", i > 0 ? "," : "", launch->candidates[i]);
    }
}

/* The other columns describe only the first part. */
static void describe_wants(const Fly__V1__Demand *demand, char out[static WANTS_SIZE])
{
    size_t used = 0;

    out[0] = '\0';
    append_size(demand->launch, demand->count, demand->partial, out, &used);
    for (size_t i = 0; i < demand->n_more_parts; i++) {
        const Fly__V1__LaunchRequest *launch = demand->more_parts[i]->launch;
        if (launch == NULL) {
            continue;
        }
        fly_text_append(out, WANTS_SIZE, &used, " and ");
        append_size(launch, demand->more_parts[i]->count, false, out, &used);
        fly_text_append(out, WANTS_SIZE, &used, "%s%s%s", launch->where[0] != '\0' ? " where " : "",
                        launch->where, launch->n_candidates > 0 ? " on " : "");
        append_candidates(launch, out, &used);
    }
}

static const char *state_of(const Fly__V1__Waiter *waiter)
{
    return waiter->turn                     ? "launching"
           : waiter->at_quota               ? "at-quota"
           : waiter->demand->launch->urgent ? "urgent"
                                            : "waiting";
}

static void add_row(struct table *table, const Fly__V1__Waiter *waiter)
{
    const Fly__V1__LaunchRequest *launch = waiter->demand->launch;
    char position[16];
    char wants[WANTS_SIZE];
    char candidates[WANTS_SIZE] = "";
    char since[FLY_TIME_TEXT_SIZE];
    char until[FLY_TIME_TEXT_SIZE] = "";
    char start[FLY_TIME_TEXT_SIZE] = "";
    const Fly__V1__Detachment *detached = waiter->demand->detached;
    size_t used = 0;

    if (detached != NULL) {
        fly_time_format(detached->until_ms, until);
    }
    if (waiter->expected_start_ms != 0) {
        fly_time_format(waiter->expected_start_ms, start);
    }
    (void)snprintf(position, sizeof position, "%u", waiter->position);
    describe_wants(waiter->demand, wants);
    append_candidates(launch, candidates, &used);
    fly_time_format(waiter->arrived_at_ms, since);
    FLY_CHECK(
        table_add(table, (const char *const[]){position, waiter->subject, state_of(waiter), since,
                                               launch->region[0] != '\0' ? launch->region : "any",
                                               launch->where, candidates, launch->name, wants,
                                               detached != NULL ? detached->key : "", until, start,
                                               no_start_code(waiter->no_start)}));
}

static void put_waiters(const struct command *command, const struct waiting_filter *filter,
                        const struct rpc_reply *pages, size_t page_count)
{
    static const struct table_column columns[] = {
        {"POSITION", true}, {"OWNER", false},        {"STATE", false},      {"SINCE", false},
        {"REGION", false},  {"WHERE", false},        {"CANDIDATES", false}, {"NAME", false},
        {"WANTS", false},   {"DETACHED KEY", false}, {"UNTIL", false},      {"START", false},
        {"NO START", false}};
    struct table *table = command->json ? NULL : table_create(columns, FLY_ARRAY_COUNT(columns));
    size_t count = 0;

    for (size_t i = 0; i < page_count; i++) {
        const Fly__V1__ListWaitersReply *page = (const void *)pages[i].message;
        for (size_t k = 0; k < page->n_waiters; k++) {
            if (matches(filter, page->waiters[k]) && table != NULL) {
                add_row(table, page->waiters[k]);
            } else if (matches(filter, page->waiters[k])) {
                command_put_json_element(shape_waiter(page->waiters[k]), count++);
            }
        }
    }
    if (table == NULL) {
        command_end_json_elements(count);
        return;
    }
    TABLE_OPTIONAL(table, "DETACHED KEY", "UNTIL", "START", "NO START");
    table_set_content(table, "START", TABLE_ENDS);
    table_set_content(table, "UNTIL", TABLE_ENDS);
    TABLE_RANK(table, "UNTIL", "NAME", "CANDIDATES", "REGION", "STATE", "SINCE");
    table_set_content(table, "SINCE", TABLE_TIMES);
    table_finish(table, stdout);
}

/* The line drops the waiters of an edge that is down, but they return with it. */
static void say_absent(struct command *command, const struct waiting_filter *filter)
{
    Fly__V1__ListDetachedRequest request = FLY__V1__LIST_DETACHED_REQUEST__INIT;
    struct rpc_reply reply = {0};

    request.all = request.absent_only = true;
    const Fly__V1__ListDetachedReply *absent =
        command_try_once(command, &rpc_line_list_detached, &request.base, &reply)
            ? (const void *)reply.message
            : NULL;
    for (size_t i = 0; absent != NULL && i < absent->n_unreachable; i++) {
        command_say(command,
                    "note: the edge %s does not answer, so its detached waiters are missing",
                    absent->unreachable[i]);
    }
    for (size_t i = 0; absent != NULL && absent->n_unreachable > 0 && i < absent->n_waiters; i++) {
        const Fly__V1__DetachedWaiter *w = absent->waiters[i];
        const Fly__V1__Waiter waiter = {.subject = w->subject, .demand = w->demand};
        if (detached_is_complete(w) && w->position == 0 && w->ended_at_ms == 0 &&
            matches(filter, &waiter)) {
            command_say(command, "note: %s's request with the key %s returns to its place with %s",
                        w->subject, w->demand->detached->key, w->demand->detached->node);
        }
    }
    rpc_reply_fini(&reply);
}

int list_waiting(struct command *command, const struct waiting_filter *filter)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;
    struct rpc_reply *pages = NULL;
    size_t page_count = 0;
    const Fly__V1__ListWaitersReply *page = NULL;
    char *machine = (char *)(uintptr_t)filter->machine;
    int code = EXIT_DONE;

    request.machines = &machine;
    request.n_machines = machine[0] != '\0';
    if (request.n_machines > 0 && !command_requires(command, CHANGE_WAITERS_OF_MACHINES, &code)) {
        return code;
    }
    do {
        struct rpc_reply *reply = command_next_page(&pages, &page_count);
        if (command_call(command, &rpc_line_list, &request.base, false, reply, &code) != FLY_OK) {
            break;
        }
        page = (const void *)reply->message;
        request.after = page->next;
        if (page->next != 0 && page_count == PAGES_MAX) {
            code = command_fail_text(command, "the edge returned too many pages of waiters");
        }
    } while (code == EXIT_DONE && page->next != 0);
    if (code == EXIT_DONE && page != NULL) {
        put_waiters(command, filter, pages, page_count);
        if (page->incomplete) {
            command_say(command, "note: %s has just taken over the line, so waiters may be missing",
                        page->node);
        }
        say_absent(command, filter);
    }
    command_free_pages(pages, page_count);
    return code;
}
