/* node_loop - a turn: every part does what is due, and the node moves on from phase to phase. */
#include <malloc.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "node/cluster/address/moved.h"
#include "node/cluster/join/founding.h"
#include "node/loop/node_gateways.h"
#include "node/loop/node_parts.h"
#include "node/slice/out_of_memory.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/rpc/batch.h"

static void serving(struct node *n)
{
    n->phase = SERVING;
    n->directory.has_served = true;
    front_listens(n->front, rpc_server_url(n->server, 0));
    fly_log_info("node.serving", F_STR("rpc", rpc_server_url(n->server, 0)),
                 F_STR("http", n->dash != NULL ? node_dash_url(n) : "off"), F_STR("node", n->name),
                 F_STR("cluster", n->identity.record.id), F_STR("grpc", node_gateways_grpc_url(n)));
    if (n->run == NULL && strcmp(n->config->log_format, "text") == 0) {
        struct gossip_member self;
        node_self_member(n, &self);
        founding_say_dev(n->config->state, rpc_server_url(n->server, 0),
                         n->dash != NULL ? node_dash_url(n) : NULL,
                         runtime_obstacle_text(self.meta.runtime_obstacle));
    }
}

/* In dev the door opens when there is something behind it; in a cluster others must get in before,
 * to be told that it is not yet. */
static void begin_serving(struct node *n)
{
    struct fly_error error;

    if (n->server == NULL && node_listen(n, &error) != FLY_OK) {
        fly_log_error("rpc.refused", F_STR("error", error.text));
        n->exit_code = 1;
        node_begin_drain(n);
        return;
    }
    serving(n);
}

/* A log in etcd serves at once, but a host that was declared lost must not start its programs. */
static bool may_begin(const struct node *n)
{
    return host_owner(n->host) != NULL &&
           (!PLATFORM_ASK(n->hooks, may_run_programs, n) || !host_shares(n->host) ||
            !standing_awaits_answer(&n->standing));
}

/* A twin's seat in etcd is also that of the node that goes on, so the twin must not give it up. A
 * node without its address cannot hand anything over. */
static bool is_leaving(struct node *n, int64_t now_ms)
{
    if (twins_must_stop(&n->twins)) {
        return twins_must_linger(&n->twins, now_ms);
    }
    return !n->address.lost && seating_leaving(n->seating, n->leaves_for_good, now_ms);
}

static void step_phase(struct node *n, struct owner_now now)
{
    bool may_speak = node_standing_turn(n, now);

    node_allow_formats(n);
    node_reload_turn(n);
    node_inventory_turn(n, may_speak && may_begin(n), now);
    PLATFORM_CALL(n->hooks, slice_turn, n, may_speak, now);
    if (n->phase == STARTING && (n->tag != 0 ? n->inventory_applied : atomic_load(&n->settled))) {
        begin_serving(n);
    }
    if (n->run == NULL || node_knows_cluster(n, now.boot_ms)) { /* `dev` is its own cluster */
        front_open(n->front);
    }
    if (twins_must_stop(&n->twins) && n->phase < DRAINING) {
        if (n->address.follows) {
            moved_mark_copy(&n->identity.folder, twins_address(&n->twins));
        }
        n->exit_code = 1;
        node_begin_drain(n);
    }
    if (n->phase == DRAINING && (front_idle(n->front) || now.boot_ms >= n->drain_until_ms) &&
        !is_leaving(n, now.boot_ms)) {
        node_begin_close(n);
    }
    bool serves = n->phase == SERVING &&
                  (n->tag == 0 || n->yields_ms != 0 || (may_speak && host_serving(n->host)));
    atomic_store(&n->serving, serves);
    if (n->phase < DRAINING) {
        node_builtin_health(n, serves);
    }
    notify_node(n, serves);
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static void arm_timer(struct node *n, struct owner_now now, bool soon)
{
    int64_t due_ms = earlier(front_deadline(n->front), node_cluster_deadline(n));

    due_ms = earlier(due_ms, node_mail_deadline(n, now.boot_ms));
    due_ms = earlier(due_ms, node_standing_deadline(n));
    due_ms = earlier(due_ms, node_standby_deadline(n, now.boot_ms));
    due_ms = earlier(due_ms, node_dash_deadline(n));
    due_ms = earlier(due_ms, node_inventory_deadline(n));
    if (n->host != NULL) {
        due_ms = earlier(due_ms, host_deadline(n->host));
    }
    if (n->phase == DRAINING) {
        due_ms = earlier(due_ms, now.boot_ms < n->drain_until_ms && n->seating == NULL
                                     ? n->drain_until_ms
                                     : now.boot_ms + LEAVE_LOOK_MS);
    }
    if (soon) {
        due_ms = now.boot_ms;
    }
    if (due_ms == INT64_MAX) {
        (void)uv_timer_stop(&n->timer);
        return;
    }
    uint64_t delay = due_ms > now.boot_ms ? (uint64_t)(due_ms - now.boot_ms) : 0;
    node_turn_in(n, delay);
}

static void host_step(struct node *n, struct owner_now now)
{
    if (n->host != NULL) {
        host_tick(n->host, now);
    }
    node_standby_turn(n, now);
}

/* What a flood of connections leaves in the heap are holes between what stays: they go back to the
 * kernel when some have gone, at most every TRIM_MS. About a millisecond. */
static void trim_heap(struct node *n, int64_t now_ms)
{
    if (n->server == NULL || now_ms < n->trim_ms) {
        return;
    }
    n->trim_ms = now_ms + TRIM_MS;
    uint64_t accepted = rpc_server_counters(n->server).accepted;
    if (accepted - n->trim_accepted >= TRIM_CONNECTIONS) {
        n->trim_accepted = accepted;
        (void)malloc_trim(0);
    }
}

void node_pass_time(struct node *n, struct owner_now now)
{
    directory_pass_time(&n->directory, now.boot_ms, now.wall_ms);
    atomic_store(&n->clock_ms, n->directory.clock_ms);
}

static void turn(struct node *n)
{
    struct owner_now now = host_now();

    if (n->phase == CLOSED) {
        node_let_go(n);
    }
    if (n->phase == CLOSING && now.boot_ms >= n->close_until_ms) {
        fly_log_error("node.abandoned",
                      F_STR("reason", "cannot close the log: the disk is not responding"));
        _exit(1); /* everything acknowledged is on the disk; nothing here can wait any longer */
    }
    if (n->phase == CLOSING) {
        const uint64_t left_ms = (uint64_t)(n->close_until_ms - now.boot_ms);
        node_turn_in(n, left_ms);
        node_let_go_of_logs(n);
    }
    if (n->phase >= CLOSING) {
        return;
    }
    trim_heap(n, now.boot_ms);
    node_pass_time(n, now);
    event_feed_take_repeats(&n->feed, n->streams, now.boot_ms);
    rpc_batch_begin();
    host_step(n, now);
    bool more = node_take_mail(n, now);
    if (node_keys_turn(n) || node_meets_old_cluster(n) || n->leaves_for_good ||
        address_watch_turn(n, now.boot_ms)) {
        node_begin_drain(n);
    }
    node_cluster_turn(n, now);
    PLATFORM_CALL(n->hooks, turn, n, now);
    node_dash_turn(n, now);
    front_tick(n->front, now);
    step_phase(n, now);
    if (n->phase < CLOSING) {
        host_step(n, now);
        front_tick(n->front, now);
        arm_timer(n, now, more);
    }
    rpc_batch_end();
}

static void on_check(uv_check_t *check)
{
    out_of_memory_forget();
    turn(check->data);
    out_of_memory_forget();
}

static void on_timer(uv_timer_t *timer)
{
    turn(timer->data);
}

static void on_woken(uv_async_t *wake)
{
    (void)wake; /* the turn follows in this iteration's check phase */
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct node *n = handle->data;

    if (number == SIGUSR1) {
        PLATFORM_CALL(n->hooks, user_signal, n);
        return;
    }
    if (number == SIGHUP && node_take_hangup()) {
        return;
    }
    n->interrupted = number != SIGTERM;
    n->keys.restart = false;
    node_begin_drain(n);
}

static void watch_signals(struct node *n)
{
    static const int numbers[] = {SIGTERM, SIGINT, SIGUSR1, SIGHUP};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(numbers); i++) {
        FLY_CHECK(uv_signal_init(&n->loop, &n->signals[i]) == 0);
        n->signals[i].data = n;
        FLY_CHECK(uv_signal_start(&n->signals[i], on_signal, numbers[i]) == 0);
    }
}

void node_open_loop(struct node *n)
{
    const uint32_t control_max = CONTROL_LANE_MAX + 2 * n->hooks->control_letters_max;
    const struct mailbox_config mailbox = {.lane_max = {[MAIL_CONTROL] = control_max,
                                                        [MAIL_FINISH] = FINISH_LANE_MAX,
                                                        [MAIL_START] = START_LANE_MAX,
                                                        [MAIL_STREAM] = STREAM_LANE_MAX},
                                           .loop = &n->loop,
                                           .woken = on_woken,
                                           .user = n};

    FLY_CHECK(uv_loop_init(&n->loop) == 0);
    mailbox_init(&n->mailbox, &mailbox);
    FLY_CHECK(uv_check_init(&n->loop, &n->check) == 0);
    n->check.data = n;
    FLY_CHECK(uv_check_start(&n->check, on_check) == 0);
    FLY_CHECK(uv_timer_init(&n->loop, &n->timer) == 0);
    n->timer.data = n;
    FLY_CHECK(uv_timer_start(&n->timer, on_timer, 0, 0) == 0);
    watch_signals(n);
}

void node_run_loop(struct node *n)
{
    (void)uv_run(&n->loop, UV_RUN_DEFAULT);
    mailbox_fini(&n->mailbox);
    if (uv_loop_close(&n->loop) != 0) {
        fly_log_warn("node.handles_left",
                     F_STR("cause", "a log that failed to open is still closing"));
    }
}
