#include "node/platform/runtime/keeper/status.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "node/platform/runtime/keeper/fs/host_space.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { PUBLISH_SOON_MS = 5 };

static void store(struct keeper *k)
{
    /* that it was being created lasts: a host that comes back knows by that what it lost */
    bool lasting = k->since_state != LIFE_STARTED;

    if (!state_store(k->line, lasting)) { /* a full disk: those who watch know it at least */
        loop_set(&k->loop, &k->store, KEEPER_STORE_AGAIN_MS);
    }
}

static void on_store(struct loop_timer *timer)
{
    store(FLY_CONTAINER(timer, struct keeper, store));
}

static void log_state(struct keeper *k, const struct state *state)
{
    char why[STATE_REASON_SIZE];
    char text[STATE_REASON_SIZE + 16];

    state_reason(state, why);
    (void)snprintf(text, sizeof text, "%s%s%s",
                   state->sleeping && state->life->healthy ? "sleeping"
                                                           : life_state_name(state->life->state),
                   why[0] != '\0' ? ": " : "", why);
    if (strcmp(text, k->logged) != 0) {
        memcpy(k->logged, text, sizeof text);
        output_say(&k->output, text);
    }
}

void status_publish(struct keeper *k)
{
    const struct life life = sleep_view(&k->sleep, &k->life);
    char line[STATE_SIZE];

    if (!k->life.alive) { /* before the agent learns of the end */
        start_watch_rest(&k->start);
    }
    if (k->limit == LIMIT_READ_ONLY && volume_mounts_find_failed(&k->root.volumes) == NULL) {
        k->over[0] = '\0';
        k->limit = LIMIT_NONE;
    }
    if (k->since_ms == 0 || life.state != k->since_state) {
        k->since_ms = fly_clock_wall_ms();
        k->since_state = life.state;
    }
    const struct state state = {.life = &life,
                                .sleeping = k->sleep.sleeping,
                                .turn = (uint32_t)k->turn,
                                .since_ms = k->since_ms,
                                .boot_id = k->boot_id,
                                /* no file is written while callers wait */
                                .pid = k->sleep.sleeping ? 0 : k->run.first.pid,
                                .child_killed = k->memory.killed,
                                .over = k->over,
                                .limit = k->limit,
                                .missing = k->missing};
    state_encode(&state, line);
    if (strcmp(line, k->line) == 0) {
        return;
    }
    memcpy(k->line, line, sizeof line);
    log_state(k, &state);
    store(k);
    ctl_tell(&k->ctl, k->line);
}

static void on_publish(struct loop_timer *timer)
{
    status_publish(FLY_CONTAINER(timer, struct keeper, publish));
}

void status_publish_soon(struct keeper *k)
{
    loop_set(&k->loop, &k->publish, PUBLISH_SOON_MS);
}

/* What the VM wants too much of: its end may have told it already, in life's words. */
void status_check_limits(struct keeper *k)
{
    uint64_t refused = cgroup_forks_refused(&k->cgroup);
    const char *read_only = volume_mounts_find_failed(&k->root.volumes);
    struct disk_use use;
    char size[FLY_TIME_TEXT_SIZE];

    k->over[0] = '\0';
    k->limit = LIMIT_NONE;
    if (read_only != NULL) {
        k->limit = LIMIT_READ_ONLY;
        (void)snprintf(k->over, sizeof k->over, STATE_VOLUME_READ_ONLY "%.50s", read_only);
    } else if (disk_use(&k->disk, &use) && use.full) {
        fly_size_format(k->vm.disk_bytes, size);
        k->limit = LIMIT_DISK;
        (void)snprintf(k->over, sizeof k->over, STATE_OVER_DISK "%s",
                       use.host_full ? "the host is out of disk space" : size);
    } else if (refused > k->forks_refused) {
        k->limit = LIMIT_PROCESSES;
        (void)snprintf(k->over, sizeof k->over, STATE_OVER_PROCESSES "%u", k->vm.processes_max);
    }
    k->forks_refused = refused;
}

/* A program that reaches a limit usually prints an error, so its output prompts the check. */
void status_check_limits_soon(struct keeper *k)
{
    if (k->stats.started_ms != 0 && !k->looking) {
        k->looking = true;
        loop_set(&k->loop, &k->look, KEEPER_LOOK_MS);
    }
}

void status_output_grown(struct output *output)
{
    struct keeper *k = FLY_CONTAINER(output, struct keeper, output);

    ctl_grown(&k->ctl);
    status_check_limits_soon(k);
}

void status_saving(struct keeper *k)
{
    health_stop(&k->health);
    life_health(&k->life, false, LINK_SAVER_WAITING);
    status_publish(k);
}

static bool may_restart(const struct keeper *k)
{
    return k->life.state != LIFE_STOPPING && k->vm.restart != LIFE_NEVER;
}

/* No user has asked for this start, so the keeper tries again if the host is full once more. */
static void restart_for_remount(struct keeper *k, const char *why)
{
    output_say(&k->output, why);
    k->life.remounts = true;
    k->ctl.want(&k->ctl, CTL_RESTART, k->vm.stop_timeout_ms, -1);
}

void status_disk_blocked(struct disk *disk, bool restart)
{
    struct keeper *k = FLY_CONTAINER(disk, struct keeper, disk);

    status_check_limits_soon(k);
    if (restart && may_restart(k)) {
        restart_for_remount(k, "the disk is read-only after a write error on the host: restarting");
    }
}

static bool host_has_room(void)
{
    struct host_space host;

    return host_space_read(".", &host) && host.spare_bytes > 0;
}

/* Only a new mount can write again. After lost writes, the page cache differs from the volume, and
 * programs such as Redis refuse writes until they restart. */
static void on_volume_failed(struct volume_mounts *volumes)
{
    struct keeper *k = FLY_CONTAINER(volumes, struct keeper, root.volumes);
    const int64_t now_ms = fly_clock_boot_ms();

    if (!k->life.alive) { /* this mount would keep the volume read-only for other VMs */
        root_close(&k->root);
    }
    status_check_limits(k);
    status_publish(k);
    if (k->life.alive && may_restart(k) && now_ms >= k->remount_ms && host_has_room()) {
        k->remount_ms = now_ms + KEEPER_REMOUNT_MS;
        restart_for_remount(k, "the host has free space: restarting to mount the volume again");
    }
}

static void on_look(struct loop_timer *timer)
{
    struct keeper *k = FLY_CONTAINER(timer, struct keeper, look);

    k->looking = false;
    status_check_limits(k);
    status_publish(k);
    if (k->over[0] != '\0') {
        status_check_limits_soon(k);
    }
}

void status_run_ended(struct keeper *k, struct life_end end)
{
    k->looking = false;
    loop_unset(&k->look);
    status_check_limits(k);
    database_guard_end(&k->start.databases);
    memory_watch_end(&k->memory, end);
}

static void on_memory(struct memory_watch *watch)
{
    status_publish(FLY_CONTAINER(watch, struct keeper, memory));
}

void status_init(struct keeper *k)
{
    k->publish.due = on_publish;
    k->store.due = on_store;
    k->look.due = on_look;
    k->root.volumes.failed = on_volume_failed;
    k->memory = (struct memory_watch){.run = &k->run, .changed = on_memory};
    k->start = (struct start_watch){.loop = &k->loop,
                                    .vm = &k->vm,
                                    .life = &k->life,
                                    .inside = &k->run.inside,
                                    .cgroup = &k->cgroup};
    start_watch_init(&k->start, &k->output);
}

const char *status_line(struct ctl *ctl)
{
    return FLY_CONTAINER(ctl, struct keeper, ctl)->line;
}

void status_publish_wait(struct keeper *k, const char *reason)
{
    life_health(&k->life, false, reason);
    if (k->root.volumes.awaits_writable) {
        k->life.limit = LIMIT_READ_ONLY;
    }
    k->root.volumes.awaits_writable = false; /* the next attempt may wait for something else */
    status_publish(k);
}
