/* tunnel_reach - the way to the chosen VM: through its keeper here, or through its node. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/platform/net/tunnel/tunnel_parts.h"
#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/net/relay.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/model/cause.h"

/* --- to a VM on this host --- */

/* Its keeper has made the connection. */
static void take_connection(struct tunnel *t, int fd)
{
    Fly__V1__SliceDial stands = FLY__V1__SLICE_DIAL__INIT;

    if (t->call == NULL && t->carried >= 0) { /* it should have served the carried socket */
        (void)close(fd);
        tunnel_fail_with(
            t, FLY_FAILED_PRECONDITION,
            "the VM's keeper is too old for this port: replace it with 'flyrpc restart'");
    } else if (t->call == NULL) {
        tunnel_confirm(t, fd);
        (void)close(fd);
        tunnel_finish(t);
    } else if (!descriptors_spare(fd)) { /* the last ones are the log's */
        (void)close(fd);
        tunnel_fail_with(t, FLY_UNAVAILABLE, "the node is out of file descriptors");
    } else {
        relay_prepare(fd);
        stands.grants = PUMP_WINDOW;
        (void)rpc_call_send(t->call, &stands.base);
        end_close(&t->end[KEEPER]);
        tunnel_begin(t, fd);
    }
}

void tunnel_on_keeper(struct end *end)
{
    struct tunnel *t = FLY_CONTAINER(end->of, struct tunnel, ends);
    char line[LINKS_PACKET_MAX];
    int fd = -1;
    ssize_t size = packet_receive(end->fd, line, sizeof line, &fd);

    if (size < 0 && errno == EAGAIN) {
        return;
    }
    if (fd >= 0) {
        take_connection(t, fd);
        return;
    }
    json_t *all = size > 0 ? json_loadb(line, (size_t)size, JSON_DISABLE_EOF_CHECK, NULL) : NULL;
    const char *why = json_string_value(json_object_get(all, "error"));
    const char *again = json_string_value(json_object_get(all, "again"));
    if (t->carried >= 0 && json_is_true(json_object_get(all, "ok"))) {
        if (json_is_true(json_object_get(all, "reuse"))) {
            spares_keep(&t->all->spares, t->vm, end->fd, fly_clock_boot_ms());
        }
        tunnel_confirm(t, -1);
        tunnel_finish(t);
    } else if (why != NULL) {
        tunnel_fail_with(t, FLY_FAILED_PRECONDITION, "%s", why);
    } else {
        t->starting = json_is_true(json_object_get(all, "starting"));
        tunnel_fail_with(t, FLY_UNAVAILABLE, "%s", again != NULL ? again : "the VM has stopped");
    }
    json_decref(all);
}

static void ask_keeper(struct tunnel *t, int fd)
{
    char line[LINKS_PACKET_MAX];
    json_t *request =
        json_pack("{s:s, s:I, s:b, s:b, s:s, s:b}", "do", t->udp ? "link_udp" : "link", "port",
                  (json_int_t)t->port, "stranger", t->stranger, "published", t->published, "client",
                  t->client, "reuse", t->published);
    const size_t size = json_dumpb(request, line, sizeof line, JSON_COMPACT);

    json_decref(request);
    FLY_CHECK(size < sizeof line);
    line[size] = '\n';
    (void)packet_send(fd, (struct fly_bytes){(const uint8_t *)line, size + 1}, t->carried);
    end_open(&t->end[KEEPER], fd);
    end_wait(&t->end[KEEPER], UV_READABLE);
}

void tunnels_opened(struct tunnels *all, uint64_t ticket, int fd, const struct fly_error *error)
{
    for (struct fly_list *at = all->live.prev; at != &all->live; at = at->prev) {
        struct tunnel *t = FLY_CONTAINER(at, struct tunnel, link);
        if (t->id != ticket) {
            continue;
        }
        const struct named_vm *vm = names_by_id(registry_names(all->config.registry), t->vm);
        if (fd >= 0) {
            ask_keeper(t, fd);
        } else if (vm != NULL && vm->state == VM_CREATING) { /* it has no keeper yet */
            t->starting = true;
            tunnel_fail_with(t, FLY_UNAVAILABLE, LINK_STARTING);
        } else {
            tunnel_fail(t, error);
        }
        return;
    }
    if (fd >= 0) {
        (void)close(fd); /* nobody wants it any more */
    }
}

static void reach_here(struct tunnel *t, const char *subject)
{
    const struct tunnels_config *config = &t->all->config;
    struct fly_error error;

    if (where_is(config, t->vm, subject, &t->stranger, &error) != FLY_OK) {
        tunnel_fail(t, &error);
        return;
    }
    const int spare = spares_take(&t->all->spares, t->vm);
    if (spare >= 0) {
        ask_keeper(t, spare);
    } else if (!config->open(config->user, t->vm, t->id)) {
        tunnel_fail_with(t, FLY_UNAVAILABLE, "the target host's agent is restarting or busy");
    }
}

/* --- to a VM on another host --- */

static void reach_away(struct tunnel *t, const struct tunnel_target *target)
{
    const struct tunnels_config *config = &t->all->config;
    const struct rpc_call_options options = {.bulk = true};
    Fly__V1__SliceDial first = FLY__V1__SLICE_DIAL__INIT;

    (void)fly_copy_string(t->node, sizeof t->node, target->owner->credential.name);
    t->there.changed = bell_ring;
    t->there.user = t->bell;
    first.vm = target->vm;
    first.port = t->port;
    first.subject = (char *)target->subject;
    first.grants = PUMP_WINDOW;
    first.udp = t->udp;
    first.published = t->published;
    first.client = t->client;
    if (config->links == NULL ||
        !links_stream_open(config->links, &target->owner->credential.id, &rpc_slice_dial, &options,
                           &t->there) ||
        rpc_stream_send(t->there.stream, &first.base, 0) != FLY_OK) {
        tunnel_fail_with(t, FLY_UNAVAILABLE, "node %s, which runs the VM, is unreachable", t->node);
        return;
    }
    bell_ring(t->bell); /* a stream tells only who has looked */
}

/* The other node has made the connection: ours is the carried socket, or else the keeper
 * that asked gets one end of a pair. */
static void hand_over(struct tunnel *t)
{
    int ends[2] = {t->carried, -1};

    if (t->carried >= 0) {
        t->carried = -1;
        tunnel_confirm(t, -1);
        tunnel_begin(t, ends[0]);
        return;
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) != 0 ||
        !descriptors_spare(ends[0]) || !descriptors_spare(ends[1])) {
        tunnel_fail_with(t, FLY_UNAVAILABLE, "the node is out of file descriptors");
        for (int i = 0; i < 2 && ends[i] >= 0; i++) {
            (void)close(ends[i]);
        }
        return;
    }
    tunnel_confirm(t, ends[1]);
    (void)close(ends[1]);
    tunnel_begin(t, ends[0]);
}

void tunnel_hear_away(struct tunnel *t)
{
    struct rpc_reply got = {.status = FLY_UNAVAILABLE};
    enum rpc_next next =
        t->there.stream != NULL ? rpc_stream_next(t->there.stream, 0, &got) : RPC_NEXT_END;

    if (next == RPC_NEXT_MESSAGE) {
        t->granted = ((const Fly__V1__SliceDial *)got.message)->grants;
        hand_over(t);
    } else if (next == RPC_NEXT_END) {
        t->starting = refusal_stated_cause(got.detail) == CAUSE(STARTING);
        tunnel_fail_with(t, got.status, "%s",
                         got.text[0] != '\0' ? got.text
                                             : "the connection to the VM's node was lost");
    }
    rpc_reply_fini(&got);
}

void tunnel_reach(struct tunnel *t, const struct tunnel_target *target)
{
    t->vm = target->vm;
    if (target->owner == NULL) {
        reach_here(t, target->subject);
    } else {
        reach_away(t, target);
    }
}
