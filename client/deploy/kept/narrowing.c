#include "client/deploy/kept/narrowing.h"

#include <stdlib.h>

#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"
#include "proto/model/ports/published.h"

static bool is_on_loopback(const Fly__V1__AppRelease *live, const Fly__V1__PublishedPort *port)
{
    for (size_t i = 0; i < live->n_processes; i++) {
        for (size_t k = 0; k < live->processes[i]->n_publish; k++) {
            const Fly__V1__PublishedPort *now = live->processes[i]->publish[k];
            if (now->port == port->port && now->udp == port->udp) {
                return now->loopback;
            }
        }
    }
    return false;
}

static bool keep_private(Fly__V1__Workload *earlier, bool is_main, json_t *notes)
{
    const bool changes = earlier->n_publish > 0 || (is_main && !earlier->unpublished);

    earlier->n_publish = 0;
    earlier->unpublished = earlier->unpublished || changes;
    if (changes && is_main) {
        (void)json_array_append_new(
            notes, json_string("the app stays private: `flyrpc deploy --unset private` ends that"));
    }
    return changes;
}

bool narrowing_apply(const Fly__V1__AppRelease *live, Fly__V1__Workload *earlier, bool is_main,
                     json_t *notes)
{
    bool changed = false;

    if (live == NULL || live->n_processes == 0) {
        return false;
    }
    if (live->processes[0]->unpublished && live->processes[0]->service == NULL) {
        return keep_private(earlier, is_main, notes);
    }
    for (size_t i = 0; i < earlier->n_publish; i++) {
        Fly__V1__PublishedPort *port = earlier->publish[i];
        if (port->loopback || !is_on_loopback(live, port)) {
            continue;
        }
        port->loopback = true;
        changed = true;
        if (earlier->service != NULL && !port->udp && earlier->port == port->target) {
            earlier->port = 0; /* or the app's name and automatic ports would lead to it */
        }
        (void)json_array_append_new(
            notes, json_sprintf("port %u/%s stays on 127.0.0.1: to open it to everyone, change the "
                                "Compose file",
                                port->port, published_protocol(port->udp)));
    }
    return changed;
}

char *narrowing_private_record(const char *record)
{
    json_t *all = persistent_hold(json_loads(record, 0, NULL));
    json_t *options = json_object_get(all, "options");

    if (!json_is_object(options)) {
        return (char *)(uintptr_t)record;
    }
    (void)json_object_del(options, "publish");
    record_set(options, "private", NULL);
    char *text = json_dumps(all, JSON_COMPACT | JSON_SORT_KEYS);
    FLY_CHECK(text != NULL);
    const json_t *held = persistent_hold(json_string(text));
    free(text);
    return (char *)(uintptr_t)json_string_value(held);
}
