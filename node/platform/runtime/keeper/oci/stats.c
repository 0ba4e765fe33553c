#include "node/platform/runtime/keeper/oci/stats.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { DU_COSTS = 10 };

/* --- the disk --- */

static void on_du_ended(struct child *child, int status)
{
    struct stats *s = FLY_CONTAINER(child, struct stats, du);
    int64_t now_ms = fly_clock_boot_ms();
    int64_t pause_ms = DU_COSTS * (now_ms - s->du_began_ms);
    char text[64] = "";

    (void)status; /* files that went meanwhile are an error to du, and none to us */
    if (pread(s->du_file, text, sizeof text - 1, 0) > 0) {
        s->disk_bytes = strtoull(text, NULL, 10);
    }
    (void)close(s->du_file);
    s->du_again_ms = now_ms + (pause_ms > STATS_DISK_MS ? pause_ms : STATS_DISK_MS);
}

static void count_files(struct stats *s)
{
    static const char *const argv[] = {"nice", "du", "-s", "-x", "-B1", "data", NULL};

    s->du_began_ms = fly_clock_boot_ms();
    s->du_file = memfd_create("du", MFD_CLOEXEC);
    s->du.ended = on_du_ended;
    const struct child_way way = {.argv = argv, .fds = {0, s->du_file}};
    if (s->du_file >= 0 && !child_start(s->children, &s->du, &way)) {
        (void)close(s->du_file);
    }
}

static void look_at_disk(struct stats *s)
{
    struct disk_use use;

    if (disk_use(s->disk, &use)) {
        s->disk_bytes = use.used_bytes;
        s->disk_max_bytes = s->disk->vm->disk_bytes;
        s->disk_full = use.full;
    } else if (s->du.pid == 0 && fly_clock_boot_ms() >= s->du_again_ms) {
        count_files(s);
    }
}

/* --- samples --- */

static void look(struct stats *s)
{
    const struct cgroup_use before = s->use;
    int64_t now_ms = fly_clock_boot_ms();
    int64_t passed_ms = now_ms - s->looked_ms;

    cgroup_use(s->cgroup, &s->use);
    /* a VM that was started anew counts from zero */
    uint64_t used_us = s->use.cpu_us >= before.cpu_us ? s->use.cpu_us - before.cpu_us : 0;
    if (s->looked_ms != 0 && passed_ms > 0) {
        s->samples[s->next] =
            (struct stats_sample){.at_ms = fly_clock_wall_ms(),
                                  .millicores = (uint32_t)(used_us / (uint64_t)passed_ms),
                                  .memory_bytes = s->use.memory_bytes};
        s->next = (s->next + 1) % STATS_KEPT;
        s->count += s->count < STATS_KEPT ? 1 : 0;
    }
    s->looked_ms = now_ms;
}

static void on_tick(struct loop_timer *timer)
{
    struct stats *s = FLY_CONTAINER(timer, struct stats, tick);
    int64_t now_ms = fly_clock_boot_ms();

    if (now_ms - s->asked_ms > STATS_IDLE_MS) {
        s->count = 0;
        s->looked_ms = 0;
        return;
    }
    look(s);
    if (now_ms - s->asked_ms < STATS_DISK_MS) {
        look_at_disk(s);
    }
    loop_set(s->loop, &s->tick, STATS_EVERY_MS);
    s->sampled(s);
}

bool stats_ask(struct stats *s)
{
    s->asked_ms = fly_clock_boot_ms();
    if (s->looked_ms == 0) {
        look(s);
        look_at_disk(s);
        s->tick.due = on_tick;
        loop_set(s->loop, &s->tick, STATS_FIRST_MS);
    }
    return s->count > 0;
}

char *stats_encode(const struct stats *s)
{
    json_t *samples = json_array();

    for (uint32_t i = 0; i < s->count; i++) {
        const struct stats_sample *at =
            &s->samples[(s->next + STATS_KEPT - s->count + i) % STATS_KEPT];
        (void)json_array_append_new(samples,
                                    json_pack("[I, i, I]", (json_int_t)at->at_ms,
                                              (int)at->millicores, (json_int_t)at->memory_bytes));
    }
    json_t *all =
        json_pack("{s:I, s:I, s:i, s:I, s:I, s:b, s:o}", "started", (json_int_t)s->started_ms,
                  "memory", (json_int_t)s->use.memory_bytes, "processes", (int)s->use.processes,
                  "disk", (json_int_t)s->disk_bytes, "disk_max", (json_int_t)s->disk_max_bytes,
                  "disk_full", (int)s->disk_full, "samples", samples);
    char *text = all != NULL ? json_dumps(all, JSON_COMPACT) : NULL;
    json_decref(all);
    FLY_CHECK(text != NULL);
    return text;
}
