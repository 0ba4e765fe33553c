/* flyrpc history - what happened, and who asked for it, the newest first. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/apps/app_argument.h"
#include "client/apps/app_events.h"
#include "client/cli/absent_peer.h"
#include "client/cli/arguments.h"
#include "client/cli/command.h"
#include "client/cli/dispatch.h"
#include "client/cli/print.h"
#include "client/cli/time_argument.h"
#include "client/cli/vm_word.h"
#include "client/command/vm/history_keys.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/event_words.h"
#include "client/lib/output/holding.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/shape_care.h"
#include "client/lib/output/shape_member_event.h"
#include "client/lib/output/shape_summary.h"
#include "client/lib/output/shape_teams.h"
#include "client/lib/output/text.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"
#include "proto/events/cursors.h"
#include "proto/model/cordon_note.h"
#include "proto/model/devices.h"

enum { KEY_REGION = 1, KEY_TYPE, KEY_BY, KEY_SINCE, KEY_MACHINE, KEY_OWNER, KEY_LIMIT = 'n' };
enum { TYPES_MAX = 16, PAGE_SIZE = 500, LIMIT_DEFAULT = 50, LIMIT_MAX = 1000000 };
/* An edge looks at every event, so the search for those of an app's replicas is limited. */
enum { APP_PAGES_MAX = 40 };

static const struct argp_option options[] = {
    {"region", KEY_REGION, "CODE", 0, "Filter by region", 0},
    {"type", KEY_TYPE, "TYPE", 0,
     "Filter by event type, such as vm_destroyed or app_deployed (repeatable)", 0},
    {"machine", KEY_MACHINE, "NAME", 0, "Filter by machine, with the events of its VMs", 0},
    {"owner", KEY_OWNER, "USER", 0, "Filter by the user whose VM it is, whoever caused the event",
     0},
    {"subject", KEY_BY, "NAME", 0, "Filter by the user who made the request", 0},
    {"by", KEY_BY, NULL, OPTION_ALIAS, NULL, 0},
    {"since", KEY_SINCE, "WHEN", 0,
     "Show only events from this local time on, such as 24h, 14:00 or 2026-11-01", 0},
    {"limit", KEY_LIMIT, "N", 0, "Maximum number of events (default 50; unlimited with --since)",
     0},
    {0},
};

struct input {
    char region[16];
    Fly__V1__EventType types[TYPES_MAX];
    size_t type_count;
    uint32_t app_kinds; /* the bit 1 << kind for each app event type that was given */
    const char *by;
    const char *machine; /* "": any; likewise the next */
    const char *owner;
    const char *since; /* NULL: not given */
    size_t limit;
};

static void take_type(struct input *input, const char *value)
{
    const char *near = NULL;
    char all[SHAPE_EVENT_TYPES_TEXT];
    uint32_t type = 0;

    for (unsigned kind = 1; kind < fly__v1__app_event_kind__descriptor.n_values; kind++) {
        if (strcasecmp(value, shape_app_event_type((Fly__V1__AppEventKind)kind)) == 0) {
            input->app_kinds |= 1U << kind;
            return;
        }
    }
    if (!shape_event_type_find(value, &type, &near) || input->type_count == TYPES_MAX) {
        shape_event_types(all);
        command_usage("--type: '%.40s' is not one of %s, or an app event such as app_deployed",
                      value, all);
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
    case KEY_MACHINE:
        input->machine = command_filter("--machine", value);
        break;
    case KEY_OWNER:
        input->owner = command_filter("--owner", value);
        break;
    case KEY_SINCE:
        input->since = value;
        (void)time_argument_behind("--since", value, fly_clock_wall_ms());
        break;
    default:
        if (strspn(value, "0123456789") != strlen(value) || sscanf(value, "%7u", &limit) != 1 ||
            limit == 0 || limit > LIMIT_MAX) {
            command_usage("--limit: '%.40s' is not a number from 1 to %d", value, LIMIT_MAX);
        }
        input->limit = limit;
    }
}

/* The events of VMs and machines arrive in pages, and those of apps are merged in by time. */
struct history {
    struct command *command;
    const struct input *input;
    struct app_events apps;
    size_t apps_taken;
    struct rpc_reply first; /* the page that has the events of nodes */
    size_t members_taken;
    struct key_events keys;
    size_t keys_taken;
    struct rpc_reply teams;
    size_t team_changes_taken;
    int64_t from_ms;
    struct table *table;
    json_t *array;
    bool incomplete;
};

static bool is_full(const struct history *h)
{
    return json_array_size(h->array) >= h->input->limit;
}

static bool wants_app_event(const struct history *h, const Fly__V1__AppEvent *event)
{
    const struct input *input = h->input;
    const bool any_type = input->type_count == 0 && input->app_kinds == 0;
    const unsigned kind = (unsigned)event->kind;

    return event->time_ms >= h->from_ms && input->region[0] == '\0' && input->machine[0] == '\0' &&
           input->owner[0] == '\0' && (input->by == NULL || strcmp(event->by, input->by) == 0) &&
           (any_type || (kind < 32 && (input->app_kinds & 1U << kind) != 0));
}

/* Rows below an event. Everything about a first release is new, so its summary has no rows. */
static void add_summary(struct history *h, const Fly__V1__AppEvent *event, const json_t *object)
{
    const json_t *entries = json_object_get(object, SUMMARY_KEY);
    const json_t *limits = json_object_get(object, SUMMARY_LIMITS_KEY);
    const size_t count = json_array_size(entries);
    char text[SUMMARY_TEXT_SIZE + 2];

    for (size_t i = 0; event->release != 1 && count > 0 && i < count + json_array_size(limits);
         i++) {
        const json_t *line = i < count ? json_object_get(json_array_get(entries, i), "text")
                                       : json_array_get(limits, i - count);
        (void)snprintf(text, sizeof text, "  %s", json_string_value(line));
        FLY_CHECK(table_add_note(h->table, text));
    }
}

static void add_app_events_after(struct history *h, int64_t time_ms)
{
    char time[FLY_TIME_TEXT_SIZE];

    while (h->apps_taken < h->apps.count && !is_full(h) &&
           h->apps.events[h->apps_taken].event->time_ms > time_ms) {
        const struct app_event *next = &h->apps.events[h->apps_taken++];
        const Fly__V1__AppEvent *event = next->event;
        if (!wants_app_event(h, event)) {
            continue;
        }
        fly_time_format(event->time_ms, time);
        FLY_CHECK(table_add(h->table, (const char *const[]){time, event->by, event->text, event->vm,
                                                            next->app->name, "", ""}));
        json_t *object = shape_app_event(event);
        add_summary(h, event, object);
        FLY_CHECK(json_object_set_new(object, "name", shape_text(next->app->name)) == 0 &&
                  json_object_set_new(object, "app", shape_text(next->app->name)) == 0 &&
                  json_array_append_new(h->array, object) == 0);
    }
}

/* Adds the changes of teams and the events of apps that came after this time. */
static void add_team_changes_after(struct history *h, int64_t time_ms)
{
    const Fly__V1__TeamsReply *all = (const Fly__V1__TeamsReply *)h->teams.message;
    const struct input *input = h->input;
    char time[FLY_TIME_TEXT_SIZE];
    char note[RPC_TEXT_SIZE];

    while (all != NULL && h->team_changes_taken < all->n_changes &&
           all->changes[h->team_changes_taken]->time_ms > time_ms) {
        const Fly__V1__TeamChange *change = all->changes[h->team_changes_taken++];
        add_app_events_after(h, change->time_ms);
        if (is_full(h) || change->time_ms < h->from_ms ||
            (input->by != NULL && strcmp(change->by, input->by) != 0) ||
            (input->owner[0] != '\0' && strcmp(change->user, input->owner) != 0)) {
            continue;
        }
        fly_time_format(change->time_ms, time);
        (void)snprintf(note, sizeof note, "  team %.63s", change->team);
        FLY_CHECK(
            table_add(h->table, (const char *const[]){time, change->by, team_change_type(change),
                                                      "", change->user, "", ""}) &&
            table_add_note(h->table, note) &&
            json_array_append_new(h->array, shape_team_change(change)) == 0);
    }
    add_app_events_after(h, time_ms);
}

/* The same with the events of SSH keys. */
static void add_key_events_after(struct history *h, int64_t time_ms)
{
    char time[FLY_TIME_TEXT_SIZE];
    char note[RPC_TEXT_SIZE];

    while (h->keys_taken < h->keys.count && h->keys.events[h->keys_taken].time_ms > time_ms) {
        const struct key_event *event = &h->keys.events[h->keys_taken++];
        add_team_changes_after(h, event->time_ms);
        if (is_full(h) || event->time_ms < h->from_ms ||
            (h->input->by != NULL && strcmp(event->by, h->input->by) != 0)) {
            continue;
        }
        fly_time_format(event->time_ms, time);
        (void)snprintf(note, sizeof note, "  key %.60s%s", event->key->fingerprint,
                       event->by[0] == '\0' ? ": its user's tokens were revoked" : "");
        FLY_CHECK(table_add(h->table, (const char *const[]){time, event->by, key_event_type(event),
                                                            "", event->key->user, "", ""}) &&
                  table_add_note(h->table, note) &&
                  json_array_append_new(h->array, shape_key_event(event)) == 0);
    }
    add_team_changes_after(h, time_ms);
}

/* The same with the events of nodes. */
static void add_others_after(struct history *h, int64_t time_ms)
{
    const Fly__V1__HistoryReply *first = (const Fly__V1__HistoryReply *)h->first.message;
    char time[FLY_TIME_TEXT_SIZE];

    while (first != NULL && h->members_taken < first->n_members &&
           first->members[h->members_taken]->time_ms > time_ms) {
        const Fly__V1__MemberEvent *event = first->members[h->members_taken++];
        add_key_events_after(h, event->time_ms);
        if (!is_full(h)) {
            fly_time_format(event->time_ms, time);
            FLY_CHECK(
                table_add(h->table, (const char *const[]){time, "", shape_member_event_type(event),
                                                          "", event->name, "", ""}));
            FLY_CHECK(json_array_append_new(h->array, shape_member_event(event)) == 0);
        }
    }
    add_key_events_after(h, time_ms);
}

static void describe_replica(const Fly__V1__Event *event, char *out, size_t max)
{
    const struct running running = running_of_event(event);
    char words[SHAPE_VM_WORDS_SIZE];

    shape_vm_words(&running, words);
    (void)snprintf(out, max, "replica %s",
                   event->type == FLY__V1__EVENT_TYPE__EVENT_VM_STARTED     ? "created"
                   : event->type == FLY__V1__EVENT_TYPE__EVENT_VM_DESTROYED ? "removed"
                                                                            : words);
}

/* What has changed in an allocation. */
static void add_tenure_note(struct history *h, const Fly__V1__Event *event)
{
    char end[MOMENT_TEXT_SIZE];
    char note[sizeof "  shortened: it ends at " + MOMENT_TEXT_SIZE];

    if (event->revoked) {
        FLY_CHECK(table_add_note(h->table, "  destroyed: it ends when its holder has stopped"));
    } else if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED && event->lease_s != 0) {
        (void)snprintf(note, sizeof note, "  renewed: its lease lasts %u s", event->lease_s);
        FLY_CHECK(table_add_note(h->table, note));
    } else if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_CHANGED && event->ends_at_ms != 0) {
        (void)snprintf(note, sizeof note, "  %s: it ends at %s",
                       event->shortened ? "shortened" : "extended",
                       command_time_text(event->ends_at_ms, end));
        FLY_CHECK(table_add_note(h->table, note));
    }
}

/* "  reservation of ana with gpu=0,1: expired" */
static void add_reservation_note(struct history *h, const Fly__V1__Event *event)
{
    char note[2 * DEVICE_NUMBERS_SIZE];
    char text[END_WORDS_SIZE];
    size_t size = 0;

    fly_text_append(note, sizeof note, &size, "  reservation of %s", event->owner);
    if (event->devices[0] != '\0') {
        fly_text_append(note, sizeof note, &size, " with %s", event->devices);
    }
    if (event->starts_at_ms != 0 && event->started_at_ms == 0) {
        char period[HOLDING_TEXT_SIZE];
        fly_text_append(note, sizeof note, &size, " %s",
                        (text_terminal_width(stdout) != SIZE_MAX
                             ? holding_local_period
                             : holding_period)(event->starts_at_ms, event->ends_at_ms, period));
    }
    if (event->waited_ms >= 1000) {
        fly_duration_format(event->waited_ms / 1000, text);
        fly_text_append(note, sizeof note, &size, ": waited %s", text);
    }
    if (access_words(event, text)[0] != '\0') {
        fly_text_append(note, sizeof note, &size, ": %s", text);
    }
    if (end_words(event, text)[0] != '\0') {
        fly_text_append(note, sizeof note, &size, ": %s", text);
    }
    FLY_CHECK(table_add_note(h->table, note));
}

static void add_care_note(struct history *h, const Fly__V1__Event *event)
{
    char text[CARE_EVENT_TEXT_SIZE];
    char note[sizeof "  care: " + CARE_EVENT_TEXT_SIZE];

    if (care_event_text(event, false, text)[0] != '\0') {
        (void)snprintf(note, sizeof note, "  care: %s", text);
        FLY_CHECK(table_add_note(h->table, note));
    }
}

static void add_event(struct history *h, const Fly__V1__Event *event)
{
    char time[FLY_TIME_TEXT_SIZE];
    char size[COMMAND_SIZE_TEXT];
    char what[SHAPE_VM_WORDS_SIZE + 16];
    const char *by = event->by;
    json_t *object = shape_event(event, NULL);

    fly_time_format(event->time_ms, time);
    command_size_text(event->cores, event->memory_bytes, RESERVATION_OF(event), size);
    /* Scripts read the type from a pipe. */
    (void)snprintf(what, sizeof what, "%s",
                   text_terminal_width(stdout) != SIZE_MAX ? event_words(event)
                                                           : shape_event_type(event->type));
    if (event->vm[0] != '\0' && app_events_covers(&h->apps, event->name)) {
        describe_replica(event, what, sizeof what);
        if (event->type == FLY__V1__EVENT_TYPE__EVENT_VM_STARTED) {
            by = ""; /* the cluster launches replicas in the name of the app's owner */
        }
        FLY_CHECK(json_object_set_new(object, "app", shape_text(event->name)) == 0);
    }
    FLY_CHECK(table_add(h->table, (const char *const[]){time, by, what, event->vm, event->name,
                                                        event->machine, size}));
    if (event->reserved) {
        add_reservation_note(h, event);
    }
    add_tenure_note(h, event);
    add_care_note(h, event);
    const char *why = event->vm[0] != '\0' ? event->end_reason : event->cordon_reason;
    if (why[0] != '\0') {
        char reason[sizeof "  reason: " + CORDON_REASON_SIZE];
        (void)snprintf(reason, sizeof reason, "  reason: %s", why);
        FLY_CHECK(table_add_note(h->table, reason));
    }
    FLY_CHECK(json_array_append_new(h->array, object) == 0);
}

/* One page; false: it was the last, or enough. */
static bool take_page(struct history *h, const Fly__V1__HistoryReply *page)
{
    for (size_t i = 0; i < page->n_unreachable; i++) {
        char peer[ABSENT_PEER_TEXT_SIZE];
        command_say(h->command, "%s does not answer: the slice's older events are missing",
                    absent_peer_text(page->unreachable[i], page->absent, page->n_absent, peer));
        h->incomplete = true;
    }
    for (size_t i = 0; i < page->n_events; i++) {
        const Fly__V1__Event *event = page->events[i];
        add_others_after(h, event->time_ms);
        /* an event from a boot in 1970 may be followed by older events that are in range */
        if ((event->time_ms < h->from_ms && timeline_is_possible(event->time_ms)) || is_full(h)) {
            return false;
        }
        if ((h->input->by == NULL || strcmp(event->by, h->input->by) == 0) &&
            (h->apps.name == NULL || strcmp(event->name, h->apps.name) == 0)) {
            add_event(h, event);
        }
    }
    return page->next[0] != '\0';
}

static int read_pages(struct history *h, Fly__V1__HistoryRequest *request)
{
    static char next[CURSORS_TEXT_SIZE];
    int code = EXIT_DONE;
    bool more = true;

    request->before = next;
    for (size_t pages = 0; more && code == EXIT_DONE; pages++) {
        struct rpc_reply reply = {0};
        if (h->apps.name != NULL && pages == APP_PAGES_MAX) {
            command_say(h->command, "older events of replicas are not shown: give a replica's id");
            break;
        }
        struct failure failure = {0};
        if (command_try(h->command, &rpc_edge_history, &request->base, &reply, &failure) ==
            FLY_OK) {
            const Fly__V1__HistoryReply *page = (const Fly__V1__HistoryReply *)reply.message;
            if (h->first.message == NULL) {
                h->first = reply;
                reply = (struct rpc_reply){0};
            }
            more = take_page(h, page) && fly_copy_string(next, sizeof next, page->next);
        } else if (failure.reason == FLY__V1__REASON__REASON_SCOPE_MISSING && request->members) {
            request->members = false; /* they need the scope read too */
        } else if (failure.reason == FLY__V1__REASON__REASON_SCOPE_MISSING && h->apps.count > 0 &&
                   h->apps.name != NULL) {
            command_say(h->command,
                        "the events of replicas are not shown: they need the scope watch");
            more = false;
        } else {
            command_explain_old(h->command, &failure);
            code = command_fail(h->command, &failure);
        }
        failure_fini(&failure);
        rpc_reply_fini(&reply);
    }
    return code;
}

/* A token without the scope read sees none, and an edge of the previous release has none. */
static void read_team_changes(struct history *h)
{
    Fly__V1__TeamsRequest request = FLY__V1__TEAMS_REQUEST__INIT;
    struct failure failure = {0};

    request.with_changes = true;
    const enum fly_status status =
        command_try(h->command, &rpc_edge_teams, &request.base, &h->teams, &failure);
    if (status != FLY_OK && status != FLY_PERMISSION_DENIED && status != FLY_UNIMPLEMENTED &&
        failure.connected) {
        command_say(h->command, "warning: the changes of teams are missing: %s", failure.message);
    }
    failure_fini(&failure);
}

static int read_history(struct history *h, struct input *input)
{
    Fly__V1__HistoryRequest request = FLY__V1__HISTORY_REQUEST__INIT;
    struct command *command = h->command;
    char vm[VMID_TEXT_SIZE] = "";
    int code = app_events_read(command, &h->apps);

    if (code != EXIT_DONE) {
        return code;
    }
    if (command->word_count > 0 && h->apps.name == NULL) {
        (void)command_vm_word_or_ended(command, 0, vm);
    }
    if (vm[0] != '\0' && strlen(vm) != VMID_DIGITS) {
        command_usage("no app or VM has the name '%.63s', and it is not a full VM id",
                      command->words[0]);
    }
    /* A duration counts on the cluster's clock, which has stamped the events. */
    h->from_ms = input->since != NULL ? time_argument_behind("--since", input->since,
                                                             session_wall_ms(&command->session))
                                      : INT64_MIN;
    request.vm = vm;
    request.region = input->region;
    request.types = input->types;
    request.n_types = input->type_count;
    request.limit = PAGE_SIZE;
    request.since_ms = h->from_ms > 0 ? h->from_ms : 0;
    request.machine = (char *)input->machine;
    request.owner = (char *)input->owner;
    request.members = command->word_count == 0 && input->by == NULL && input->app_kinds == 0;
    if (command->word_count == 0 && input->app_kinds == 0 && input->type_count == 0 &&
        input->region[0] == '\0' && input->machine[0] == '\0') {
        key_events_read(command, input->owner, &h->keys);
        read_team_changes(h);
    }
    if (input->app_kinds == 0 || input->type_count > 0) {
        code = read_pages(h, &request);
    }
    add_others_after(h, INT64_MIN);
    return code;
}

COMMAND_MAIN(command_history)
{
    static const struct table_column columns[] = {
        {"TIME", false}, {"BY", false},      {"WHAT", false}, {"VM", false},
        {"NAME", false}, {"MACHINE", false}, {"SIZE", false}};
    struct input input = {.machine = "", .owner = ""};
    const struct command_spec spec = {
        .name = "flyrpc history",
        .args_doc = "[VM|APP]",
        .app = &app_argument_explicit,
        .doc = "Lists past events of apps, VMs, machines, nodes and SSH keys, and who caused them, "
               "newest "
               "first.\v"
               "History survives restarts. Events of VMs and machines are kept for 90 days, up to "
               "1 GB per slice, and an app keeps its latest events. The events of VMs and "
               "machines need scope watch, and those of apps need scope read.",
        .words_max = 1,
        .options = options,
        .take = take,
        .user = &input,
    };
    struct command command;
    struct history h = {.command = &command,
                        .input = &input,
                        .table = table_create(columns, FLY_ARRAY_COUNT(columns)),
                        .array = json_array()};

    TABLE_RANK(h.table, "BY", "VM", "MACHINE", "SIZE");
    table_set_content(h.table, "TIME", TABLE_TIMES);
    table_set_content(h.table, "WHAT", TABLE_PARAGRAPHS);
    FLY_CHECK(h.array != NULL);
    command_begin(&command, &spec, argc, argv);
    const bool limit_given = input.limit != 0;
    input.limit = limit_given ? input.limit : input.since != NULL ? LIMIT_MAX : LIMIT_DEFAULT;
    const int code = read_history(&h, &input);
    if (code == EXIT_DONE && command.json) {
        command_put_json_lines(json_incref(h.array));
    } else if (code == EXIT_DONE) {
        if (command.word_count > 0) { /* the user knows the name */
            TABLE_RANK(h.table, "NAME");
        }
        table_print(h.table, stdout);
        (void)fflush(stdout);
        if (!limit_given && is_full(&h)) {
            command_say(
                &command,
                "these are the newest %zu events: use --limit, --since or --type for others",
                input.limit);
        }
    }
    table_destroy(h.table);
    json_decref(h.array);
    rpc_reply_fini(&h.first);
    app_events_fini(&h.apps);
    key_events_fini(&h.keys);
    rpc_reply_fini(&h.teams);
    return command_end(&command, code == EXIT_DONE && h.incomplete ? EXIT_TRY_AGAIN : code);
}
