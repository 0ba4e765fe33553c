#include "node/platform/net/private/connection.h"

#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "proto/base/check.h"

enum { IDLE_S = 2, UNACKNOWLEDGED_MS = 5000 };

_Static_assert((int)CARRIER_KEY_SIZE == (int)PSK_KEY_SIZE, "an order has the channel's key");

struct connection {
    struct psk_channel *channel;
    struct packet_reader reader;
};

/* The kernel notices a host that has lost its power, also while no replica sends. */
static void tune(int fd)
{
    static const struct {
        int level;
        int name;
        int value;
    } options[] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                   {IPPROTO_TCP, TCP_KEEPIDLE, IDLE_S},
                   {IPPROTO_TCP, TCP_KEEPINTVL, 1},
                   {IPPROTO_TCP, TCP_USER_TIMEOUT, UNACKNOWLEDGED_MS}};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(options); i++) {
        (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof(int));
    }
}

static struct connection *create(int fd)
{
    struct connection *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    tune(fd);
    return c;
}

struct connection *connection_dial(int fd, uint32_t own_slice,
                                   const uint8_t key[static CARRIER_KEY_SIZE])
{
    struct connection *c = create(fd);

    c->channel = psk_channel_dial(fd, CARRIER_MARKER, own_slice, key);
    return c;
}

struct connection *connection_accept(int fd, psk_find_key *find_key, void *user)
{
    struct connection *c = create(fd);

    c->channel = psk_channel_accept(fd, find_key, user);
    return c;
}

void connection_destroy(struct connection *c)
{
    psk_channel_destroy(c->channel);
    free(c);
}

int connection_handshake(struct connection *c)
{
    return psk_channel_handshake(c->channel);
}

bool connection_is_open(const struct connection *c)
{
    return psk_channel_is_open(c->channel);
}

bool connection_waits_to_write(const struct connection *c)
{
    return psk_channel_waits_to_write(c->channel);
}

/* --- frames --- */

struct delivery {
    struct packet_reader *reader;
    connection_deliver *deliver;
    void *user;
};

static bool deliver_frames(void *user, struct fly_bytes bytes)
{
    const struct delivery *d = user;
    struct fly_bytes frame;
    enum packet_result result = PACKET_MORE;

    while ((result = packet_read(d->reader, &bytes, &frame)) == PACKET_FRAME) {
        d->deliver(d->user, frame);
    }
    return result != PACKET_BROKEN;
}

int connection_receive(struct connection *c, connection_deliver *deliver, void *user)
{
    struct delivery delivery = {&c->reader, deliver, user};

    return psk_channel_receive(c->channel, deliver_frames, &delivery);
}

int connection_send(struct connection *c, struct queue *queue)
{
    struct fly_bytes rest = queue_waiting(queue);
    const int error = psk_channel_send(c->channel, &rest);
    queue_remove(queue, queue_waiting(queue).size - rest.size);
    return error;
}
