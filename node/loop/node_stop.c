/* node_stop - a node's end: calls drain, logs close, connections let go, memory is freed. */
#include <stdlib.h>
#include <sys/mman.h>
#include <sysexits.h>
#include <unistd.h>

#include "node/auth/shared_gate.h"
#include "node/loop/node_gateways.h"
#include "node/loop/node_parts.h"
#include "node/loop/node_restart.h"
#include "node/telemetry/monitor.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/grpc/listener.h"

void node_begin_drain(struct node *n)
{
    if (n->phase >= DRAINING) {
        return;
    }
    fly_log_info("node.stopping", F_U64("exit_code", n->exit_code));
    n->phase = DRAINING;
    n->drain_until_ms = fly_clock_boot_ms() + DRAIN_MS;
    atomic_store(&n->serving, false);
    node_builtin_shutdown(n);
    node_gateways_drain(n);
    node_tell(n);
    /* a member gives up its seat only while the others can reach it */
    if (n->server != NULL && !seating_sits(n->seating)) {
        rpc_server_drain(n->server);
    }
    front_stop(n->front);
    node_turn_in(n, 0);
}

/* Letters that came while the node closed: calls and connections get their end. */
static void empty_mailbox(struct node *n)
{
    bool more = true;

    while (more) {
        more = node_take_mail(n, host_now());
    }
}

/* All others are closed in the same pass. What a log that did not open left to its disk may take
 * for ever. */
static void on_last_closed(uv_handle_t *wake)
{
    uv_stop(wake->loop);
}

/* Everything is on the disk by now, so a call that never ends must not keep the node from exiting.
 */
static void give_up_waiting(const struct node *n)
{
    const char *what = n->server != NULL && !rpc_server_idle(n->server) ? "incoming calls"
                       : !router_idle(n->router)                        ? "placement calls"
                                                                        : "outgoing calls";

    fly_log_warn("node.calls_left", F_STR("waited_for", what));
    if (n->keys.restart && n->exit_code == 0) {
        node_restart();
    }
    _exit(n->keys.restart ? 1 : (int)n->exit_code);
}

/* The log is closed; the connections may not be: the pollers let go of them one by one. */
void node_let_go(struct node *n)
{
    empty_mailbox(n);
    if ((n->server != NULL && !rpc_server_idle(n->server)) ||
        (n->links != NULL && !links_idle(n->links)) || !router_idle(n->router) ||
        (!grpc_listener_idle(n->grpc) && fly_clock_boot_ms() < n->drain_until_ms)) {
        if (fly_clock_boot_ms() >= n->close_until_ms) {
            give_up_waiting(n);
        }
        node_turn_in(n, LET_GO_MS);
        return;
    }
    node_dash_close(n);
    PLATFORM_CALL(n->hooks, close_listeners, n);
    node_gateways_close(n);
    front_unwatch_node(n->front);
    rpc_server_destroy(n->server);
    n->server = NULL;
    node_cluster_stop(n);
    PLATFORM_CALL(n->hooks, stop_threads, n);
    empty_mailbox(n);
    n->phase = GONE;
    uv_close((uv_handle_t *)&n->check, NULL);
    uv_close((uv_handle_t *)&n->timer, NULL);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(n->signals); i++) {
        uv_close((uv_handle_t *)&n->signals[i], NULL);
    }
    /* This lasts through the exec of a restart. */
    (void)sigaction(SIGHUP, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    uv_close((uv_handle_t *)&n->mailbox.wake, on_last_closed);
}

static void on_member_closed(void *user)
{
    struct node *n = user;

    n->phase = CLOSED;
    n->close_until_ms = fly_clock_boot_ms() + CLOSE_MS;
    node_turn_in(n, 0);
}

static void on_etcd_closed(void *user)
{
    struct node *n = user;

    n->etcd = NULL;
    if (n->seating != NULL) {
        seating_close(n->seating, on_member_closed, n);
    } else {
        on_member_closed(n);
    }
}

/* The last log is closed, and with it what logs are in. */
void node_let_go_of_logs(struct node *n)
{
    if (n->host != NULL || n->standby_count > 0 || n->etcd_closing) {
        return;
    }
    n->etcd_closing = true;
    if (n->etcd != NULL) {
        etcd_close(n->etcd, on_etcd_closed, n);
    } else {
        on_etcd_closed(n);
    }
}

static void on_host_closed(void *user)
{
    struct node *n = user;

    n->host = NULL;
    front_attach(n->front, NULL);
    node_let_go_of_logs(n);
}

void node_begin_close(struct node *n)
{
    n->phase = CLOSING;
    front_abandon(n->front, host_now());
    PLATFORM_CALL(n->hooks, abandon, n);
    node_forget_abandon(n);
    if (n->links != NULL) {
        links_close(n->links);
    }
    router_close(n->router);
    if (n->server != NULL) {
        rpc_server_close(n->server);
    }
    int64_t wait_ms = n->host == NULL || host_closes(n->host) ? CLOSE_MS : 0;
    n->close_until_ms = fly_clock_boot_ms() + wait_ms;
    node_turn_in(n, (uint64_t)wait_ms);
    node_standby_stop(n);
    if (n->host != NULL) {
        host_close(n->host, on_host_closed);
    } else {
        on_host_closed(n);
    }
}

/* A word that was used, or is about a log that is no more. The disk may take its time now. */
static void drop_loss_word(struct node *n)
{
    struct fly_error error;

    if (n->loss_word.tag != 0 && n->standing_begun && !n->loss_allowed &&
        folder_remove(&n->identity.folder, ACCEPT_LOSS_FILE, &error) != FLY_OK) {
        fly_log_warn("node.word_left", F_STR("error", error.text));
    }
}

void node_free(struct node *n)
{
    node_builtin_fini(n);
    PLATFORM_CALL(n->hooks, close, n);
    seating_destroy(n->seating);
    drop_loss_word(n);
    node_forget_fini(n);
    front_destroy(n->front);
    shared_gate_destroy(n->gate);
    hosts_destroy(n->hosts);
    router_destroy(n->router);
    PLATFORM_CALL(n->hooks, destroy, n);
    streams_destroy(n->streams);
    links_destroy(n->links);
    directory_fini(&n->directory);
    free(n->seen);
    forgotten_close(&n->forgotten_members);
    free(n->peers);
    if (n->catalog_memory != NULL) {
        (void)munmap(n->catalog_memory, n->catalog_bytes);
    }
    node_inventory_fini(n);
    node_keys_close(n);
    identity_close(&n->identity);
}
