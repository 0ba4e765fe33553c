/* flyrpc history - what happened, and who asked for it, the newest first. */
#include <stdio.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/vm_word.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"
#include "proto/events/cursors.h"

enum { KEY_REGION = 1, KEY_TYPE, KEY_BY, KEY_SINCE, KEY_LIMIT = 'n' };
enum { TYPES_MAX = 16, PAGE_SIZE = 500, LIMIT_DEFAULT = 50, LIMIT_MAX = 1000000 };

static const struct argp_option options[] = {
    {"region", KEY_REGION, "CODE", 0, "Filter by region", 0},
    {"type", KEY_TYPE, "TYPE", 0, "Filter by event type, such as vm_destroyed (repeatable)", 0},
    {"subject", KEY_BY, "NAME", 0, "Filter by the user who made the request", 0},
    {"by", KEY_BY, NULL, OPTION_ALIAS, NULL, 0},
    {"since", KEY_SINCE, "TIME", 0, "Show only events newer than this, such as 10m, 24h or 7d", 0},
    {"limit", KEY_LIMIT, "N", 0, "Maximum number of events (default 50; unlimited with --since)",
     0},
    {0},
};

struct input {
    char region[16];
    Fly__V1__EventType types[TYPES_MAX];
    size_t type_count;
    const char *by;
    int64_t since_ms;
    size_t limit;
};

static void take_type(struct input *input, const char *value)
{
    const char *near = NULL;
    char all[SHAPE_EVENT_TYPES_TEXT];
    uint32_t type = 0;

    if (!shape_event_type_find(value, &type, &near) || input->type_count == TYPES_MAX) {
        shape_event_types(all);
        command_usage("--type: '%.40s' is not one of %s", value, all);
    }
    input->types[input->type_count++] = (Fly__V1__EventType)type;
}

static void take(int key, const char *value, void *user)
{
    struct input *input = user;
    unsigned limit = 0;

    switch (key) {
    case KEY_REGION:
        command_region(value, input->region, sizeof input->region);
        break;
    case KEY_TYPE:
        take_type(input, value);
        break;
    case KEY_BY:
        input->by = command_plain(value);
        break;
    case KEY_SINCE:
        if (!fly_duration_parse(value, &input->since_ms)) {
            command_usage("--since: invalid duration '%.40s': use a value such as 10m, 24h or 7d",
                          value);
        }
        break;
    default:
        if (strspn(value, "0123456789") != strlen(value) || sscanf(value, "%7u", &limit) != 1 ||
            limit == 0 || limit > LIMIT_MAX) {
            command_usage("--limit: '%.40s' is not a number from 1 to %d", value, LIMIT_MAX);
        }
        input->limit = limit;
    }
}

static void add(struct table *table, json_t *array, const Fly__V1__Event *event)
{
    char time[FLY_TIME_TEXT_SIZE];
    char size[COMMAND_SIZE_TEXT];

    fly_time_format(event->time_ms, time);
    command_size_text(event->cores, event->memory_bytes, size);
    FLY_CHECK(
        table_add(table, (const char *const[]){time, event->by, shape_event_type(event->type),
                                               event->vm, event->name, event->machine, size}));
    FLY_CHECK(json_array_append_new(array, shape_event(event, NULL)) == 0);
}

/* One page; false: it was the last, or enough. */
static bool take_page(const struct input *input, const Fly__V1__HistoryReply *page, int64_t from_ms,
                      struct table *table, json_t *array)
{
    for (size_t i = 0; i < page->n_events; i++) {
        const Fly__V1__Event *event = page->events[i];
        if (event->time_ms < from_ms || json_array_size(array) == input->limit) {
            return false;
        }
        if (input->by == NULL || strcmp(event->by, input->by) == 0) {
            add(table, array, event);
        }
    }
    return page->next[0] != '\0';
}

COMMAND_MAIN(command_history)
{
    static const struct table_column columns[] = {
        {"TIME", false}, {"BY", false},      {"WHAT", false}, {"VM", false},
        {"NAME", false}, {"MACHINE", false}, {"SIZE", false}};
    struct input input = {.by = NULL};
    const struct command_spec spec = {
        .name = "flyrpc history",
        .args_doc = "[VM]",
        .doc = "Lists past VM and machine events and who caused them, newest first.\v"
               "History survives restarts and is kept for 90 days, up to 1 GB per slice. Needs a "
               "token with scope watch.",
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &input,
    };
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    json_t *array = json_array();
    static char next[CURSORS_TEXT_SIZE];
    char vm[VMID_TEXT_SIZE] = "";
    struct command command;
    bool more = true;
    bool whole = true;
    int code = EXIT_DONE;

    FLY_CHECK(array != NULL);
    command_begin(&command, &spec, argc, argv);
    input.limit = input.limit != 0 ? input.limit : input.since_ms != 0 ? LIMIT_MAX : LIMIT_DEFAULT;
    request.vm =
        (char *)(uintptr_t)(command.word_count > 0 ? command_vm_word(&command, 0, vm) : "");
    request.region = input.region;
    request.types = input.types;
    request.n_types = input.type_count;
    request.limit = PAGE_SIZE;
    while (more && code == EXIT_DONE) {
        struct rpc_reply reply = {0};
        request.before = next;
        if (command_call(&command, &rpc_edge_history, &request.base, false, &reply, &code) ==
            FLY_OK) {
            const Fly__V1__HistoryReply *page = (const Fly__V1__HistoryReply *)reply.message;
            int64_t from_ms = input.since_ms != 0
                                  ? session_wall_ms(&command.session) - input.since_ms
                                  : INT64_MIN;
            for (size_t i = 0; i < page->n_unreachable; i++) {
                command_say(
                    &command,
                    "the node of slice %s does not answer: the slice's older events are missing",
                    page->unreachable[i]);
                whole = false;
            }
            more = take_page(&input, page, from_ms, table, array) &&
                   fly_copy_string(next, sizeof next, page->next);
        }
        rpc_reply_fini(&reply);
    }
    if (code == EXIT_DONE && command.json) {
        command_put_json_lines(json_incref(array));
    } else if (code == EXIT_DONE) {
        table_print(table, stdout);
    }
    table_destroy(table);
    json_decref(array);
    return command_end(&command, code == EXIT_DONE && !whole ? EXIT_TRY_AGAIN : code);
}
