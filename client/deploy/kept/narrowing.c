#include "client/deploy/kept/narrowing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/publishing.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"
#include "proto/model/ports/published.h"

enum { COMMAND_SIZE = 256 };

static const Fly__V1__PublishedPort *find_port(Fly__V1__PublishedPort *const *list, size_t count,
                                               const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i]->port == port->port && list[i]->udp == port->udp) {
            return list[i];
        }
    }
    return NULL;
}

static const Fly__V1__PublishedPort *find_live_port(const Fly__V1__AppRelease *live,
                                                    const Fly__V1__PublishedPort *port)
{
    const Fly__V1__PublishedPort *now = NULL;

    for (size_t i = 0; i < live->n_processes && now == NULL; i++) {
        now = find_port(live->processes[i]->publish, live->processes[i]->n_publish, port);
    }
    return now;
}

static const Fly__V1__AppProcess *find_live_process(const struct narrowing *n)
{
    for (size_t i = 0; i < n->live->n_processes; i++) {
        if (strcmp(n->live->processes[i]->name, n->process) == 0) {
            return n->live->processes[i];
        }
    }
    return NULL;
}

/* A new live port of the same process and target, preferably one for everyone. NULL: none. */
static const Fly__V1__PublishedPort *find_successor(const struct narrowing *n,
                                                    const Fly__V1__Workload *earlier,
                                                    const Fly__V1__PublishedPort *port)
{
    const Fly__V1__AppProcess *p = find_live_process(n);
    const Fly__V1__PublishedPort *found = NULL;

    for (size_t i = 0; p != NULL && i < p->n_publish; i++) {
        const Fly__V1__PublishedPort *now = p->publish[i];
        if (now->target == port->target && now->udp == port->udp &&
            find_port(earlier->publish, earlier->n_publish, now) == NULL &&
            (found == NULL || found->loopback)) {
            found = now;
        }
    }
    return found;
}

/* The ports of --publish in a record's options. */
static struct published read_options(const json_t *options)
{
    struct published list = {.count = 0};
    struct fly_error ignored = {0};
    char text[PUBLISHED_TEXT_SIZE];

    for (const char *at = json_string_value(json_object_get(options, "publish")); at != NULL;) {
        const size_t size = strcspn(at, ",");
        (void)snprintf(text, sizeof text, "%.*s", (int)size, at);
        (void)published_add(&list, text, &ignored);
        at = at[size] != '\0' ? at + size + 1 : NULL;
    }
    return list;
}

/* Deploys keep such a port, so only an explicit command can have removed it. */
static bool is_from_option(const struct narrowing *n, const Fly__V1__PublishedPort *port)
{
    json_t *record = n->record != NULL ? json_loads(n->record, 0, NULL) : NULL;
    const struct published list = read_options(json_object_get(record, "options"));
    bool found = false;

    json_decref(record);
    for (size_t i = 0; i < list.count; i++) {
        found = found || (list.ports[i].port == port->port && list.ports[i].udp == port->udp);
    }
    return found;
}

static void format_command(const struct narrowing *n, const Fly__V1__PublishedPort *port,
                           bool opens, char out[static COMMAND_SIZE])
{
    char text[PUBLISHED_TEXT_SIZE];

    if (opens) {
        published_format(port, text);
    } else {
        (void)snprintf(text, sizeof text, "%u%s", port->port, port->udp ? "/udp" : "");
    }
    (void)snprintf(out, COMMAND_SIZE, "flyrpc apps set %.64s%s%.64s --%s %s", n->app,
                   n->is_main ? "" : " --process ", n->is_main ? "" : n->process,
                   opens ? "publish" : "unpublish", text);
}

static void say_opened(const struct narrowing *n, const Fly__V1__PublishedPort *port)
{
    char command[COMMAND_SIZE];

    format_command(n, port, false, command);
    (void)json_array_append_new(
        n->notes, json_sprintf("port %u/%s opens again %s, and leads to port %u of %s: `%s` "
                               "closes it",
                               port->port, published_protocol(port->udp),
                               port->loopback ? "on 127.0.0.1" : "to everyone", port->target,
                               n->process, command));
}

static void say_closed(const struct narrowing *n, const Fly__V1__PublishedPort *port)
{
    char command[COMMAND_SIZE];

    format_command(n, port, true, command);
    (void)json_array_append_new(
        n->notes, json_sprintf("port %u/%s stays closed, because it was removed later: `%s` opens "
                               "it to everyone",
                               port->port, published_protocol(port->udp), command));
}

enum fate { FATE_AS_IT_WAS, FATE_LOOPBACK, FATE_CLOSED };

/* Also writes the port's note. */
static enum fate decide_port(const struct narrowing *n, const Fly__V1__Workload *earlier,
                             const Fly__V1__PublishedPort *port)
{
    const Fly__V1__PublishedPort *now = find_live_port(n->live, port);
    const Fly__V1__PublishedPort *successor = find_successor(n, earlier, port);

    if (now != NULL && now->loopback && !port->loopback) {
        (void)json_array_append_new(
            n->notes, json_sprintf("port %u/%s stays on 127.0.0.1: to open it to everyone, change "
                                   "the Compose file",
                                   port->port, published_protocol(port->udp)));
        return FATE_LOOPBACK;
    }
    if (now == NULL && !port->loopback &&
        (successor != NULL ? successor->loopback : !n->undoes_deploy || is_from_option(n, port))) {
        say_closed(n, port);
        return FATE_CLOSED;
    }
    if (now == NULL || now->target != port->target) {
        say_opened(n, port);
    }
    return FATE_AS_IT_WAS;
}

static bool publishes_web_port(const Fly__V1__Workload *w)
{
    for (size_t i = 0; i < w->n_publish; i++) {
        if (!w->publish[i]->udp && !w->publish[i]->loopback && w->publish[i]->target == w->port) {
            return true;
        }
    }
    return false;
}

/* A service has the app's name and automatic ports because it publishes its web port. It may have
 * done so as port 80, which is not in `publish`: `was_listed` is false then. */
static bool keeps_name(const struct narrowing *n, const Fly__V1__Workload *narrowed,
                       bool was_listed)
{
    const Fly__V1__AppProcess *now = find_live_process(n);
    bool has_name = false;

    if (publishes_web_port(narrowed) || (now != NULL && now->web && now->port == narrowed->port)) {
        return true;
    }
    for (size_t i = 0; i < n->live->n_processes; i++) {
        has_name = has_name || (n->live->processes[i]->web && !n->live->processes[i]->unpublished);
    }
    if (!was_listed && !has_name && n->undoes_deploy) {
        (void)json_array_append_new(
            n->notes, json_sprintf("the app's name and automatic ports lead to %s again: to end "
                                   "that, remove its port from the Compose file, and deploy",
                                   n->process));
    }
    return !was_listed && (has_name || n->undoes_deploy);
}

static bool narrow_ports(const struct narrowing *n, Fly__V1__Workload *earlier)
{
    enum fate fates[PUBLISHED_MAX] = {FATE_AS_IT_WAS};
    const size_t count = earlier->n_publish < PUBLISHED_MAX ? earlier->n_publish : PUBLISHED_MAX;
    const bool was_listed = publishes_web_port(earlier);
    bool changed = false;

    for (size_t i = 0; i < count; i++) {
        fates[i] = decide_port(n, earlier, earlier->publish[i]);
        changed = changed || fates[i] != FATE_AS_IT_WAS;
    }
    earlier->n_publish = 0;
    for (size_t i = 0; i < count; i++) {
        Fly__V1__PublishedPort *port = earlier->publish[i];
        port->loopback = port->loopback || fates[i] == FATE_LOOPBACK;
        if (fates[i] != FATE_CLOSED) {
            earlier->publish[i] = earlier->publish[earlier->n_publish];
            earlier->publish[earlier->n_publish++] = port;
        }
    }
    if (earlier->service != NULL && earlier->port != 0 && !keeps_name(n, earlier, was_listed)) {
        earlier->port = 0;
        changed = true;
        (void)json_array_append_new(
            n->notes, json_sprintf("the app's name and automatic ports do not lead to %s: to "
                                   "change that, publish its port in the Compose file, and deploy",
                                   n->process));
    }
    if (changed && earlier->service != NULL) {
        earlier->unpublished = earlier->port == 0 && earlier->n_publish == 0;
    }
    return changed;
}

static bool keep_private(const struct narrowing *n, Fly__V1__Workload *earlier)
{
    const bool changes = earlier->n_publish > 0 || (n->is_main && !earlier->unpublished);

    earlier->n_publish = 0;
    earlier->unpublished = earlier->unpublished || changes;
    if (changes && n->is_main) {
        (void)json_array_append_new(
            n->notes,
            json_string("the app stays private: `flyrpc deploy --unset private` ends that"));
    }
    return changes;
}

static bool keep_closed(const struct narrowing *n, Fly__V1__Workload *earlier)
{
    bool is_open = n->is_open;

    for (size_t i = 0; i < n->live->n_processes; i++) {
        is_open = is_open || n->live->processes[i]->open;
    }
    if (is_open || !earlier->open) {
        return false;
    }
    earlier->open = false;
    if (n->is_main) {
        (void)json_array_append_new(
            n->notes, json_sprintf("the app stays closed to other users' links: its owner opens it "
                                   "with `flyrpc apps set %.64s --open`",
                                   n->app));
    }
    return true;
}

bool narrowing_apply(const struct narrowing *n, Fly__V1__Workload *earlier)
{
    if (n->live == NULL || n->live->n_processes == 0) {
        for (size_t i = 0; i < earlier->n_publish; i++) {
            say_opened(n, earlier->publish[i]);
        }
        return false;
    }
    const Fly__V1__AppProcess *first = n->live->processes[0];
    const bool narrowed = first->unpublished && first->service == NULL ? keep_private(n, earlier)
                                                                       : narrow_ports(n, earlier);
    return keep_closed(n, earlier) || narrowed;
}

char *narrowing_record(const char *record, const Fly__V1__Workload *narrowed)
{
    json_t *all = persistent_hold(json_loads(record, 0, NULL));
    json_t *options = json_object_get(all, "options");
    const struct published before = read_options(options);
    char port[PUBLISHED_TEXT_SIZE];

    if (!json_is_object(options)) {
        return (char *)(uintptr_t)record;
    }
    (void)json_object_del(options, "publish");
    for (size_t i = 0; i < before.count; i++) {
        if (find_port(narrowed->publish, narrowed->n_publish, &before.ports[i]) != NULL) {
            published_format(&before.ports[i], port);
            publishing_take(options, "publish", port);
        }
    }
    if (!narrowed->open) {
        (void)json_object_del(options, "open");
    }
    if (narrowed->unpublished) {
        record_set(options, "private", NULL);
    }
    char *text = json_dumps(all, JSON_COMPACT | JSON_SORT_KEYS);
    FLY_CHECK(text != NULL);
    const json_t *held = persistent_hold(json_string(text));
    free(text);
    return (char *)(uintptr_t)json_string_value(held);
}
