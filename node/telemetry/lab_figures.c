#include "node/telemetry/lab_figures.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "node/line/figures.h"
#include "node/telemetry/figure.h"
#include "node/tending/figures.h"
#include "proto/base/check.h"
#include "proto/model/care.h"

struct stock {
    uint32_t down;
    uint32_t cleaning;
    struct stock_kind {
        char name[FLY_DEVICE_KIND_SIZE];
        uint32_t all;
        uint32_t free;
    } * kinds;
    size_t kind_count;
};

static struct stock_kind *kind_of(struct stock *s, const char *name)
{
    for (size_t i = 0; i < s->kind_count; i++) {
        if (strcmp(s->kinds[i].name, name) == 0) {
            return &s->kinds[i];
        }
    }
    struct stock_kind *grown = realloc(s->kinds, (s->kind_count + 1) * sizeof *grown);
    FLY_CHECK(grown != NULL);
    s->kinds = grown;
    struct stock_kind *kind = &s->kinds[s->kind_count++];
    *kind = (struct stock_kind){.all = 0};
    (void)fly_copy_string(kind->name, sizeof kind->name, name);
    return kind;
}

static void count_machine(struct stock *s, const struct catalog_machine *m)
{
    const enum care_state care = machine_care_state(m->care);

    s->down += care == CARE_DOWN;
    s->cleaning += care == CARE_CLEANING || care == CARE_CLEANING_SHARES;
    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && m->devices.kinds[i].count != 0; i++) {
        const struct device_kind *devices = &m->devices.kinds[i];
        struct stock_kind *kind = kind_of(s, devices->name);
        kind->all += devices->count;
        kind->free +=
            m->cordoned || m->withheld ? 0 : (uint32_t)__builtin_popcountll(devices->numbers);
    }
}

static void put_stock(FILE *t, const struct stock *s)
{
    figure_one(t, "flynode_machines_down", "gauge",
               "Machines that failed their check or their cleaning.", s->down);
    figure_one(t, "flynode_machines_cleaning", "gauge",
               "Machines with a cleaning that waits or runs.", s->cleaning);
    figure_name(t, "flynode_devices", "gauge", "Devices of the machines, by kind.");
    for (size_t i = 0; i < s->kind_count; i++) {
        (void)fprintf(t, "flynode_devices{kind=\"%s\"} %u\n", s->kinds[i].name, s->kinds[i].all);
    }
    figure_name(t, "flynode_devices_free", "gauge", "Free devices of open machines, by kind.");
    for (size_t i = 0; i < s->kind_count; i++) {
        (void)fprintf(t, "flynode_devices_free{kind=\"%s\"} %u\n", s->kinds[i].name,
                      s->kinds[i].free);
    }
}

/* Each slice has its own series, because its counters begin again with each leader. */
static void put_waits(FILE *t, uint32_t tag, const struct owner_counters *counters)
{
    char slice[SLICE_TEXT_SIZE];

    slice_format(tag, slice);
    (void)fprintf(t,
                  "flynode_reservation_wait_seconds_sum{slice=\"%s\"} %.3f\n"
                  "flynode_reservation_wait_seconds_count{slice=\"%s\"} %" PRIu64 "\n",
                  slice, (double)counters->waited_ms / 1000, slice, counters->reservations);
}

static void put_tending(FILE *t, const struct front *f, struct owner_now now)
{
    struct tending_figures tending;

    if (tending_read_figures(f, now, &tending)) {
        figure_one(t, "flynode_machines_untended", "gauge",
                   "Machines of the cluster that need a `machines tend`, and have none.",
                   tending.untended);
        figure_one(t, "flynode_machines_overdue", "gauge",
                   "Machines of the cluster that have been cleaning or down for too long.",
                   tending.overdue);
        figure_one(t, "flynode_tenders_failing", "gauge",
                   "Processes of `machines tend` whose checks all fail, or cannot be run.",
                   tending.failing_tenders);
    }
}

void lab_figures_put(FILE *t, const struct front *f, struct owner_now now)
{
    struct stock stock = {.down = 0};
    struct line_figures line;
    struct catalog_machine m;
    bool leads = false;

    put_tending(t, f, now);
    if (line_read_figures(f, now, &line)) {
        figure_one(t, "flynode_waiters", "gauge", "Requests that wait in the line.", line.waiters);
        figure_one(t, "flynode_longest_wait_seconds", "gauge",
                   "Seconds since the earliest waiter arrived; 0 without waiters.",
                   (double)line.longest_ms / 1000);
    }
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const uint32_t tag = streams_at(f->config.streams, i)->tag;
        const struct owner *owner = router_owner(f->config.router, tag);
        if (owner == NULL) {
            continue;
        }
        if (!leads) {
            figure_name(t, "flynode_reservation_wait_seconds", "summary",
                        "Time in the line of the reservations that have begun.");
        }
        leads = true;
        put_waits(t, tag, owner_counters(owner));
        for (uint64_t at = 0; catalog_machine_next(f->config.catalog, tag, &at, &m);) {
            count_machine(&stock, &m);
        }
    }
    if (leads) {
        put_stock(t, &stock);
    }
    free(stock.kinds);
}
