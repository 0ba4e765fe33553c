#include "node/platform/runtime/keeper/keeper.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/requests.h"
#include "node/platform/runtime/keeper/private_net/name_files.h"
#include "node/platform/runtime/keeper/private_net/service_life.h"
#include "node/platform/runtime/keeper/sharing.h"
#include "node/platform/runtime/keeper/status.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"

static void obey(struct keeper *k, enum life_step step);

static void refuse(struct keeper *k, const char *words)
{
    obey(k, sleep_refused(&k->sleep, &k->life, words, fly_clock_boot_ms()));
}

static void begin(struct keeper *k)
{
    struct fly_error error;

    if (k->vm.host_port != 0 &&
        relay_listen(&k->relay, k->vm.bind, k->vm.host_port, &error) != FLY_OK) {
        refuse(k, error.text);
        return;
    }
    ethernet_refuse_proxy(&k->run.ethernet, false);
    if (k->sleep.phase == SLEEP_WAKING) {
        cgroup_hurry();
        output_say(&k->output, "waking");
    }
    if (tmp_disk_open(&k->tmp, &error) != FLY_OK) {
        refuse(k, error.text);
        return;
    }
    if (disk_close_failed(&k->disk)) {
        root_close(&k->root);
    }
    (void)name_files_write(&k->vm); /* the host's search domains may have changed */
    disk_open(&k->disk);
}

static void end(struct keeper *k, int number)
{
    if (disk_forget(&k->disk)) { /* nothing has begun */
        refuse(k, "");
    } else {
        run_signal(&k->run, number);
    }
}

static void on_tick(struct loop_timer *timer)
{
    struct keeper *k = FLY_CONTAINER(timer, struct keeper, tick);
    const enum life_step step = life_tick(&k->life, fly_clock_boot_ms());

    if (step == LIFE_TERM && ctl_has_scheduled_runs(&k->ctl)) {
        ctl_kill_scheduled_runs(&k->ctl);
    } else if (step == LIFE_TERM) {
        output_say(&k->output,
                   "connections are still open after the stop timeout: sending the stop signal");
    } else if (step == LIFE_KILL && k->run.stage != RUN_NONE) {
        output_say(&k->output, "the program did not exit within its stop timeout: sending SIGKILL");
    }
    obey(k, step);
}

static void on_drained(struct drain *drain)
{
    struct keeper *k = FLY_CONTAINER(drain, struct keeper, drain);

    obey(k, life_drained(&k->life, fly_clock_boot_ms()));
}

static void on_sleep_tick(struct loop_timer *timer)
{
    struct keeper *k = FLY_CONTAINER(timer, struct keeper, sleep_tick);
    const bool was_awake = k->sleep.phase == SLEEP_AWAKE;
    const bool in_use =
        sleep_asks(&k->sleep) &&
        (k->relay.count > 0 || k->links.inbound.waiting > 0 || gate_holds(&k->gate) ||
         ctl_runs_command(&k->ctl) || !run_lives(&k->run) || requests_connected(&k->run.inside));
    const enum life_step step =
        sleep_tick(&k->sleep, &k->life, in_use, k->vm.stop_timeout_ms, fly_clock_boot_ms());

    if (was_awake && k->sleep.phase == SLEEP_FALLING) {
        output_say(&k->output, "idle: stopping the program until the next connection");
    } else if (k->sleep.refuses) {
        output_say(&k->output,
                   "the program did not wake in time: refusing the waiting connections");
    }
    obey(k, step);
}

static void on_arrived(struct gate *gate)
{
    struct keeper *k = FLY_CONTAINER(gate, struct keeper, gate);

    if (sleep_arrive(&k->sleep, fly_clock_boot_ms())) {
        loop_set(&k->loop, &k->sleep_tick, 0); /* later: a failed start would free the caller */
    }
}

static enum life_step follow_sleep(struct keeper *k, enum life_step step)
{
    const int64_t now_ms = fly_clock_boot_ms();

    step = sleep_follow(&k->sleep, &k->life, step, now_ms);
    loop_unset(&k->sleep_tick);
    if (k->sleep.due_ms >= 0) {
        loop_set(&k->loop, &k->sleep_tick, k->sleep.due_ms - now_ms);
    }
    if (k->sleep.refuses) {
        k->sleep.refuses = false;
        gate_refuse(&k->gate);
    }
    if (k->sleep.phase == SLEEP_AWAKE) {
        gate_open(&k->gate);
    } else {
        gate_close(&k->gate);
    }
    return step;
}

static void obey(struct keeper *k, enum life_step step)
{
    step = follow_sleep(k, step);
    loop_unset(&k->tick);
    if (k->life.due_ms >= 0) {
        loop_set(&k->loop, &k->tick, k->life.due_ms - fly_clock_boot_ms());
    }
    if (k->life.state == LIFE_STOPPING || !k->life.alive) {
        health_stop(&k->health);
    }
    if (!k->life.draining) {
        drain_cancel(&k->drain);
    }
    if (!k->life.alive && k->sleep.phase == SLEEP_AWAKE) {
        relay_finish(&k->relay);
        drain_refuse(&k->drain);
        k->loop.ended = k->ending;
    }
    if (k->loop.ended) {
        return; /* state.h: this end is the keeper's, not the VM's */
    }
    if (step == LIFE_WAIT && !k->gate.closed && gate_holds(&k->gate)) {
        status_publish_soon(k); /* the callers go first: writing a file can take milliseconds */
    } else {
        status_publish(k);
    }
    switch (step) {
    case LIFE_WAIT:
        return;
    case LIFE_RUN:
        begin(k);
        return;
    case LIFE_DRAIN:
        drain_start(&k->drain, (k->ending && k->vm.host_port != 0) || gate_holds(&k->gate));
        return;
    case LIFE_TERM:
        end(k, SIGTERM);
        return;
    case LIFE_KILL:
        end(k, SIGKILL);
        return;
    }
}

/* --- what happens --- */

static void on_cleaned(struct run *run)
{
    struct keeper *k = FLY_CONTAINER(run, struct keeper, run);

    if (k->life.state == LIFE_STOPPING) { /* told so before it had begun */
        refuse(k, "");
    } else {
        begin(k);
    }
}

static void on_disk(struct disk *disk, const char *words)
{
    struct keeper *k = FLY_CONTAINER(disk, struct keeper, disk);
    struct fly_error error;

    enum fly_status status = run_claim_network(&k->run, &error);
    status = status == FLY_OK ? root_open(&k->root, &k->vm, &error) : status;
    if (status == FLY_ABORTED) {
        status_publish_wait(k, error.text);
        disk_open_again(disk);
        return;
    }
    if (disk->tries > 0) { /* the wait is over */
        life_health(&k->life, false, "");
    }
    if (words != NULL) {
        output_say(&k->output, words);
    }
    if (status != FLY_OK || run_prepare(&k->run, &error) != FLY_OK) {
        refuse(k, error.text);
        return;
    }
    if (sleep_prepared(&k->sleep, &k->life, fly_clock_boot_ms())) {
        start_watch_begin(&k->start, &k->root.volumes);
        run_begin(&k->run);
    } else {
        obey(k, LIFE_WAIT);
    }
}

static void on_no_disk(struct disk *disk, const char *words)
{
    refuse(FLY_CONTAINER(disk, struct keeper, disk), words);
}

static void on_tmp_failed(struct tmp_disk *tmp)
{
    status_disk_blocked(&FLY_CONTAINER(tmp, struct keeper, tmp)->disk, true);
}

static void on_running(struct run *run)
{
    struct keeper *k = FLY_CONTAINER(run, struct keeper, run);
    const bool wakes = k->sleep.phase == SLEEP_WAKING;

    database_guard_enter(&k->start.databases, run->first.pid);
    disk_watch(&k->disk);
    tmp_disk_watch(&k->tmp);
    drain_open(&k->drain);
    link_saver_watch(&k->root.saver);
    memory_watch_begin(&k->memory);
    if (!vm_container_borrows_network(&k->vm.container)) {
        private_links_open(&k->links);
    }
    k->stats.started_ms = fly_clock_wall_ms();
    k->life.asked = health_is_enabled(&k->health) || (wakes && k->vm.port != 0);
    localhost_review(&k->run.localhost);
    k->life.trial = service_trial(&k->vm, NULL);
    obey(k, life_running(&k->life, fly_clock_boot_ms()));
    if (k->life.asked && k->life.state == LIFE_CREATING) {
        health_start(&k->health, wakes);
    }
}

static void on_ending(struct run *run)
{
    struct keeper *k = FLY_CONTAINER(run, struct keeper, run);

    if (k->sleep.phase == SLEEP_AWAKE) {
        drain_refuse(&k->drain);
    }
    ctl_ending(&k->ctl);
}

static void on_refused(struct run *run, const char *words)
{
    struct keeper *k = FLY_CONTAINER(run, struct keeper, run);

    k->stats.started_ms = 0;
    links_shut(&k->links);
    drain_close(&k->drain);
    tmp_disk_clear(&k->tmp);
    disk_rest(&k->disk);
    refuse(k, words);
}

static void on_saved(struct link_saver *saver)
{
    struct keeper *k = FLY_CONTAINER(saver, struct keeper, root.saver);
    const char *words = k->run.words[0] != '\0' ? k->run.words : NULL;

    tmp_disk_clear(&k->tmp);
    disk_rest(&k->disk);
    obey(k, life_ended(&k->life, k->run.end, words, fly_clock_boot_ms()));
}

static void on_ended(struct run *run)
{
    struct keeper *k = FLY_CONTAINER(run, struct keeper, run);

    k->stats.started_ms = 0;
    links_shut(&k->links);
    drain_close(&k->drain);
    status_run_ended(k, run->end);
    if (root_finish(&k->root, run->end)) {
        on_saved(&k->root.saver);
    } else {
        status_saving(k);
    }
}

static void on_health(struct health *health, bool restart)
{
    struct keeper *k = FLY_CONTAINER(health, struct keeper, health);

    k->life.trial = service_trial(&k->vm, &health->record);
    life_health(&k->life, health->record.healthy, health->words);
    k->gate.port = health->answers != 0 ? health->answers : k->vm.port;
    obey(k, LIFE_WAIT);
    if (restart) {
        obey(k, life_unhealthy(&k->life, k->vm.stop_timeout_ms, fly_clock_boot_ms()));
    }
}

static void dial_in(struct relay *relay, struct dial *dial, int caller)
{
    const struct keeper *k = FLY_CONTAINER(relay, struct keeper, relay);

    dial_for_caller(dial, relay->loop, &k->run.inside, 0, caller);
}

static bool vm_lives(const struct ctl *ctl)
{
    const struct run *run = &FLY_CONTAINER(ctl, struct keeper, ctl)->run;

    return run_lives(run) && !run_is_exiting(run);
}

static void on_want(struct ctl *ctl, enum ctl_want want, int64_t grace_ms, int64_t turn)
{
    struct keeper *k = FLY_CONTAINER(ctl, struct keeper, ctl);
    int64_t now = fly_clock_boot_ms();

    if (!k->ending) {
        k->turn = turn >= 0 ? turn : k->turn;
        k->ending = want == CTL_END;
    }
    want = k->ending ? CTL_END : want;
    switch (want) {
    case CTL_END:
    case CTL_STOP:
        obey(k, sleep_stop(&k->sleep, &k->life, grace_ms, now));
        return;
    case CTL_START:
        obey(k, sleep_start(&k->sleep, &k->life, now));
        return;
    case CTL_RESTART:
        obey(k, sleep_restart(&k->sleep, &k->life, grace_ms, now));
        return;
    }
}

static void on_hurry(struct ctl *ctl, bool only_restart)
{
    struct keeper *k = FLY_CONTAINER(ctl, struct keeper, ctl);

    if (!only_restart) {
        k->drain.awaited = k->life.alive;
    } else if (k->life.draining && (k->life.again || k->life.failing) &&
               fly_clock_boot_ms() - k->drain.since_ms >= DRAIN_NEWS_MS) {
        k->drain.awaited = true;
    }
}

/* Such a program may trust the old address, which another machine can get now. */
static bool needs_new_proxy_variable(const struct vm *vm)
{
    return vm->app != NULL && vm->app[0] != '\0' && vm->restart != LIFE_NEVER &&
           json_object_get(vm->env, "FLY_PROXY") != NULL;
}

/* The host port and the route of replies to the proxy both depend on the host's address. */
static bool on_bind(struct ctl *ctl, const char *address)
{
    struct keeper *k = FLY_CONTAINER(ctl, struct keeper, ctl);
    struct in6_addr parsed;
    struct fly_error error;

    if (inet_pton(strchr(address, ':') != NULL ? AF_INET6 : AF_INET, address, &parsed) != 1) {
        return false;
    }
    if (strcmp(address, k->vm.bind) == 0) {
        return true;
    }
    (void)fly_copy_string(k->bind, sizeof k->bind, address);
    k->vm.bind = k->bind;
    const char *trusted = json_string_value(json_object_get(k->vm.env, "FLY_PROXY"));
    k->run.inside.former_host =
        source_parse(trusted != NULL && strcmp(trusted, address) != 0 ? trusted : "");
    output_say(&k->output, "the host has a new address");
    if (k->relay.listener.fd >= 0) {
        relay_shut(&k->relay);
        if (relay_listen(&k->relay, k->vm.bind, k->vm.host_port, &error) != FLY_OK) {
            output_say(&k->output, error.text);
        }
    }
    if (!ethernet_follow_host(&k->run.ethernet)) {
        output_say(&k->output, "cannot route replies to the proxy: restart the app");
    }
    if (needs_new_proxy_variable(&k->vm)) { /* the agent starts another keeper, as after a reboot */
        on_want(ctl, CTL_END, k->vm.stop_timeout_ms, -1);
    }
    return true;
}

static void on_lease_over(struct lease *lease)
{
    struct keeper *k = FLY_CONTAINER(lease, struct keeper, lease);

    relay_close(&k->relay);
    relay_close(&k->links.relay);
    on_want(&k->ctl, CTL_END, 0, -1);
    output_say(&k->output,
               "killed: the node is down or disconnected, and another host may replace this VM");
    lease_note_end();
}

static void on_sampled(struct stats *stats)
{
    ctl_sampled(&FLY_CONTAINER(stats, struct keeper, stats)->ctl);
}

static void on_signal(struct loop_watch *watch, uint32_t events)
{
    struct keeper *k = FLY_CONTAINER(watch, struct keeper, signals);
    struct signalfd_siginfo info;

    (void)events;
    if (read(watch->fd, &info, sizeof info) != (ssize_t)sizeof info) {
        return;
    }
    if (info.ssi_signo == SIGCHLD) {
        children_reap(&k->children);
    } else if (info.ssi_signo == SIGURG) { /* from flyvolume: requests get no more time */
        relay_close(&k->relay);
        drain_refuse(&k->drain);
        if (k->life.draining) {
            drain_skip_requests(&k->drain);
        }
    } else {
        /* The host shuts down. A program that has not moved away returns only after the reboot. */
        k->drain.awaited = k->drain.awaited || k->life.state != LIFE_STOPPING;
        on_want(&k->ctl, CTL_END, k->vm.stop_timeout_ms, -1);
    }
}

static bool open_signals(struct keeper *k)
{
    const int fd = loop_open_signals((const int[]){SIGCHLD, SIGTERM, SIGINT, SIGURG, 0});

    k->signals.ready = on_signal;
    return fd >= 0 && loop_watch(&k->loop, &k->signals, fd, EPOLLIN);
}

static void init_ctl(struct keeper *k)
{
    k->ctl = (struct ctl){.loop = &k->loop,
                          .children = &k->children,
                          .ring = &k->ring,
                          .output = &k->output,
                          .inside = &k->run.inside,
                          .vm = &k->vm,
                          .root = k->run.root,
                          .without_unified = k->cgroup.hybrid,
                          .stats = &k->stats,
                          .lease = &k->lease,
                          .databases = &k->start.databases,
                          .inbound = &k->links.inbound,
                          .vm_lives = vm_lives,
                          .state = status_line,
                          .bind = on_bind,
                          .want = on_want,
                          .hurry = on_hurry,
                          .life = &k->life};
}

static bool open_parts(struct keeper *k)
{
    const struct vm *vm = &k->vm;
    const uint32_t files = descriptors_raise(RELAY_FILES); /* the program inherits this limit */
    const uint32_t kept_for_links = json_array_size(vm->links) > 0 ? files / 8 : 0;

    descriptors_keep(files, RELAY_SPARE / 2);
    k->output = (struct output){.loop = &k->loop, .ring = &k->ring, .grown = status_output_grown};
    k->disk = (struct disk){.loop = &k->loop,
                            .children = &k->children,
                            .vm = vm,
                            .opened = on_disk,
                            .refused = on_no_disk,
                            .blocked = status_disk_blocked};
    k->run = (struct run){.vm = vm,
                          .cgroup = &k->cgroup,
                          .loop = &k->loop,
                          .children = &k->children,
                          .output = &k->output,
                          .running = on_running,
                          .ending = on_ending,
                          .refused = on_refused,
                          .ended = on_ended,
                          .cleaned = on_cleaned};
    sharing_init(k);
    health_init(&k->health, &k->run, on_health);
    init_ctl(k);
    k->stats = (struct stats){.loop = &k->loop,
                              .children = &k->children,
                              .cgroup = &k->cgroup,
                              .disk = &k->disk,
                              .sampled = on_sampled};
    output_init(&k->output);
    volume_mounts_init(&k->root.volumes, &k->loop, &k->children, &k->output, &k->life);
    k->relay = (struct relay){.loop = &k->loop, .dial = dial_in, .output = &k->output};
    k->relay.app = vm->app;
    relay_init(&k->relay, files - kept_for_links);
    k->drain = (struct drain){
        .relay = &k->relay, .ethernet = &k->run.ethernet, .ctl = &k->ctl, .done = on_drained};
    k->links = (struct links){.vm = vm,
                              .inside = &k->run.inside,
                              .output = &k->output,
                              .life = &k->life,
                              .incoming = &k->relay};
    links_init(&k->links, &k->loop, files);
    k->lease = (struct lease){.loop = &k->loop, .over = on_lease_over};
    if (!ring_open(&k->ring) || !run_init(&k->run) ||
        (vm->lease_ms != 0 && !k->ending && !lease_open(&k->lease, vm->lease_ms))) {
        return false;
    }
    if (!k->ending) {
        if (!root_isolate()) {
            return false;
        }
        disk_init(&k->disk);
    }
    return ctl_open(&k->ctl);
}

static void open_gate(struct keeper *k)
{
    k->gate = (struct gate){.loop = &k->loop, .arrived = on_arrived, .port = k->vm.port};
    gate_prepare(&k->gate);
    k->run.inside.gate = &k->gate;
    k->run.inside.starting = inbound_is_starting;
    k->run.inside.inbound = &k->links.inbound;
    sleep_init(&k->sleep, k->vm.sleep_ms,
               !k->ending && state_was_sleeping(k->vm.turn, k->vm.asleep));
    (void)follow_sleep(k, LIFE_WAIT);
}

enum fly_status keeper_open(struct keeper *k, struct fly_error *error)
{
    fly_list_init(&k->children);
    k->tick.due = on_tick;
    k->root.saver.finished = on_saved;
    k->sleep_tick.due = on_sleep_tick;
    k->tmp = (struct tmp_disk){.loop = &k->loop,
                               .children = &k->children,
                               .output = &k->output,
                               .vm = &k->vm,
                               .failed = on_tmp_failed};
    status_init(k);
    service_check_port(&k->vm);
    k->turn = k->ending ? 0 : k->vm.turn; /* no want's: what was wanted has ended */
    state_read_boot_id(k->boot_id);
    cgroup_enter(&k->cgroup, k->vm.id);
    cgroup_missing(&k->cgroup.limits, k->missing);
    if (!k->ending && bundle_write(&k->vm, &k->cgroup, NULL, error) != FLY_OK) {
        return error->status;
    }
    /* who loses its parent in the VM's making falls to the keeper, which then sees its end */
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || !loop_init(&k->loop) || !open_signals(k) ||
        !open_parts(k)) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s", strerror(errno));
    }
    (void)life_init(&k->life, k->vm.restart, health_is_enabled(&k->health));
    k->life.resumed = state_has_turn(k->vm.turn);
    service_set_restarts(&k->vm, &k->life);
    open_gate(k);
    if (k->ending) {
        (void)life_stop(&k->life, 0, fly_clock_boot_ms());
    }
    status_publish(k);
    return FLY_OK;
}

void keeper_run(struct keeper *k)
{
    run_clean(&k->run);
    loop_run(&k->loop);
    relay_finish(&k->links.relay);
    ethernet_close(&k->run.ethernet);
    root_close(&k->root);
    tmp_disk_close(&k->tmp);
    (void)unlink("ctl");
    cgroup_leave(&k->cgroup);
}
