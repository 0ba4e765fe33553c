/*
 * door - connections: their greetings, messages and ends.
 */
#include "proto/gateway/door.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/feed/sp.h"
#include "proto/gateway/door_parts.h"
#include "proto/rpc/origin.h"

enum {
    PATIENCE_MS = 10000, /* with a greeting, or the rest of a message that has begun */
    AWAY_MS = 30000,     /* of a host that is gone */
    OUT_MAX = 4 << 20,
    OUT_TOTAL_MAX = 160 << 20,
    LARGE = 64 * 1024,
};

/* ---- what arrives ---- */

/* The words before a request, the last of which has its top bit set; 0: not whole, or none. */
static size_t head_size(const uint8_t *data, size_t size)
{
    for (size_t end = 4; end <= size && end <= DOOR_HEAD_MAX; end += 4) {
        if ((data[end - 4] & 0x80) != 0) {
            return end;
        }
    }
    return 0;
}

static void note_begun(struct door_line *line, size_t bytes)
{
    (void)atomic_fetch_add(&line->door->memory, bytes - line->begun);
    line->begun = bytes;
}

/* What there is no room for is answered from its head, and passed over. Strangers may promise what
 * they like, so half of the memory is left to requests that are whole. */
static bool too_much(struct door_line *line, uint64_t length)
{
    return length > DOOR_MESSAGE_MAX ||
           (length > LARGE && line->begun == 0 &&
            atomic_load(&line->door->memory) + length > DOOR_MEMORY_MAX / 2);
}

static size_t refuse_large(struct door_line *line, const uint8_t *data, size_t size,
                           uint64_t length)
{
    struct door_head head = {.size = head_size(data, size)};

    if (head.size == 0) {
        return SIZE_MAX;
    }
    memcpy(head.bytes, data, head.size);
    door_refuse(line, &head, FLY_RESOURCE_EXHAUSTED,
                length > DOOR_MESSAGE_MAX ? "the request is larger than 1 MiB"
                                          : "too many large requests are in progress: try again",
                length > DOOR_MESSAGE_MAX);
    line->skip = length - size;
    return SP_LENGTH_SIZE + size;
}

/* The bytes of one message, or 0 while it is not whole, or SIZE_MAX. */
static size_t take_message(struct door_line *line, const uint8_t *data, size_t size, size_t *wanted)
{
    uint64_t length = 0;

    *wanted = SP_LENGTH_SIZE;
    if (size < SP_LENGTH_SIZE) {
        return 0;
    }
    memcpy(&length, data, sizeof length);
    length = be64toh(length);
    if (length > DOOR_LARGEST) {
        return SIZE_MAX;
    }
    data += SP_LENGTH_SIZE;
    size -= SP_LENGTH_SIZE;
    if (too_much(line, length)) {
        *wanted = SP_LENGTH_SIZE + DOOR_HEAD_MAX;
        return size < DOOR_HEAD_MAX ? 0 : refuse_large(line, data, DOOR_HEAD_MAX, length);
    }
    *wanted = SP_LENGTH_SIZE + (size_t)length;
    if (size < length) {
        note_begun(line, length > LARGE ? (size_t)length : 0);
        return 0;
    }
    note_begun(line, 0);
    struct door_head head = {.size = head_size(data, (size_t)length)};
    if (head.size == 0) {
        return SIZE_MAX;
    }
    memcpy(head.bytes, data, head.size);
    door_call_take(line, &head, (struct fly_bytes){data + head.size, (size_t)length - head.size});
    return SP_LENGTH_SIZE + (size_t)length;
}

static size_t take_some(struct door_line *line, const uint8_t *data, size_t size, size_t *wanted)
{
    if (!line->greeted) {
        *wanted = SP_GREETING_SIZE;
        line->greeted = size >= SP_GREETING_SIZE && sp_greeting_is(data, SP_REQ);
        return line->greeted ? SP_GREETING_SIZE : size >= SP_GREETING_SIZE ? SIZE_MAX : 0;
    }
    if (line->skip > 0) {
        size_t skipped = size < line->skip ? size : (size_t)line->skip;
        line->skip -= skipped;
        *wanted = 1;
        return skipped;
    }
    return take_message(line, data, size, wanted);
}

/* Under the transport's lock. */
static void arm(struct door_line *line, int64_t due_ms)
{
    line->armed = true;
    if (rpc_timer_arm(&line->timer, due_ms)) {
        transport_hold(line->transport);
    }
}

/* For the timer, which ends who lets us wait for the rest. */
static void note_time(struct door_line *line, bool begun, bool progress)
{
    transport_lock(line->transport);
    if (!begun) {
        line->begun_ms = 0;
    } else if (progress || line->begun_ms == 0) {
        line->begun_ms = fly_clock_boot_ms();
        if (!line->armed) {
            arm(line, line->begun_ms + PATIENCE_MS);
        }
    }
    transport_unlock(line->transport);
}

static size_t on_bytes(void *user, const uint8_t *data, size_t size, size_t *wanted)
{
    struct door_line *line = user;
    size_t taken = 0;

    for (;;) {
        size_t used = take_some(line, data + taken, size - taken, wanted);
        if (used == SIZE_MAX) {
            return SIZE_MAX;
        }
        if (used == 0) {
            note_time(line, taken < size || line->skip > 0, taken > 0);
            return taken;
        }
        taken += used;
    }
}

static void on_timer(void *user)
{
    struct door_line *line = user;
    int64_t now_ms = fly_clock_boot_ms();

    transport_lock(line->transport);
    int64_t due_ms = line->begun_ms + PATIENCE_MS;
    bool waits = line->begun_ms != 0 && !transport_closed(line->transport);
    bool held_back = transport_held_back(line->transport);
    bool late = waits && due_ms <= now_ms && !held_back;
    line->armed = false;
    if (waits && !late) {
        arm(line, due_ms > now_ms ? due_ms : now_ms + PATIENCE_MS);
    }
    transport_unlock(line->transport);
    if (late) {
        transport_close(line->transport);
    }
    transport_drop(line->transport);
}

/* ---- beginning and end ---- */

static void on_closed(void *user)
{
    struct door_line *line = user;

    note_time(line, false, false);
    if (rpc_timer_cancel(&line->timer)) {
        transport_drop(line->transport);
    }
    note_begun(line, 0);
    (void)pthread_mutex_lock(&line->door->lock);
    fly_list_drop(&line->node);
    (void)pthread_cond_broadcast(&line->door->changed);
    (void)pthread_mutex_unlock(&line->door->lock);
    transport_drop(line->transport); /* the one that came with it */
}

/* With the lock. Requests name their tokens one by one, so a connection has only its address. */
static struct door_origin *join_origin(struct door *door, uint64_t id)
{
    struct door_origin *origin = NULL;

    for (struct fly_list *at = door->origins.next; at != &door->origins; at = at->next) {
        origin = FLY_CONTAINER(at, struct door_origin, node);
        if (origin->id == id) {
            origin->line_count++;
            return origin;
        }
    }
    origin = malloc(sizeof *origin);
    FLY_CHECK(origin != NULL);
    *origin = (struct door_origin){.id = id, .line_count = 1};
    transport_share_init(&origin->share, door->budget.max / 5 * 2);
    fly_list_append(&door->origins, &origin->node);
    return origin;
}

/* With the lock. */
static void leave_origin(struct door_origin *origin)
{
    if (--origin->line_count == 0) {
        fly_list_drop(&origin->node);
        free(origin);
    }
}

static void on_disposed(void *user)
{
    struct door_line *line = user;
    struct door *door = line->door;

    (void)pthread_mutex_lock(&door->lock);
    leave_origin(line->origin);
    free(line);
    door->line_count--;
    (void)pthread_cond_broadcast(&door->changed);
    (void)pthread_mutex_unlock(&door->lock);
}

static void on_drained(void *user)
{
    (void)user; /* whoever was refused room was cut off */
}

static void greet(struct door_line *line)
{
    transport_lock(line->transport);
    uint8_t *room = transport_reserve(line->transport, SP_GREETING_SIZE, true);
    if (room != NULL) {
        sp_greeting(SP_REP, room);
    }
    transport_unlock(line->transport);
    transport_flush(line->transport);
}

/* With the lock: chooses the oldest connection without a call, so that one client's idle sockets
 * lock nobody out. A REQ socket reconnects by itself. Returns the transport, held, or NULL. */
static struct transport *evict(struct door *door)
{
    for (struct fly_list *at = door->lines.next; at != &door->lines; at = at->next) {
        struct door_line *line = FLY_CONTAINER(at, struct door_line, node);
        if (!line->evicted && atomic_load(&line->calls) == 0) {
            line->evicted = true;
            transport_hold(line->transport);
            return line->transport;
        }
    }
    return NULL;
}

static void on_accepted(void *user, struct transport *transport)
{
    struct door *door = user;
    struct door_line *line = transport != NULL ? calloc(1, sizeof *line) : NULL;

    if (line == NULL) {
        if (transport != NULL) {
            transport_drop(transport);
        }
        return;
    }
    line->door = door;
    line->transport = transport;
    rpc_timer_init(&line->timer, on_timer, line);
    (void)pthread_mutex_lock(&door->lock);
    const bool full = door->line_count >= door->connections_max;
    struct transport *evicted = full ? evict(door) : NULL;
    bool room = !door->closing && (!full || evicted != NULL);
    if (room) {
        line->origin = join_origin(door, rpc_origin_of(transport_remote(transport)));
        door->line_count++;
        fly_list_append(&door->lines, &line->node);
    }
    (void)pthread_mutex_unlock(&door->lock);
    if (evicted != NULL) {
        transport_close(evicted);
        transport_drop(evicted);
    }
    if (!room) {
        transport_drop(transport);
        free(line);
        return;
    }
    transport_hold(transport);
    transport_lock(transport);
    transport_join_share(transport, &line->origin->share);
    transport_unlock(transport);
    note_time(line, true, false);
    transport_start(transport, line);
    greet(line);
    transport_drop(transport);
}

/* ---- the door ---- */

static void release(struct door *door)
{
    transport_budget_fini(&door->budget);
    (void)pthread_mutex_destroy(&door->lock);
    (void)pthread_cond_destroy(&door->changed);
    free(door);
}

enum fly_status door_create(struct door **out, const struct door_config *config,
                            struct fly_error *error)
{
    static const struct transport_events events = {
        .received = on_bytes, .closed = on_closed, .drained = on_drained, .disposed = on_disposed};
    struct door *door = calloc(1, sizeof *door);
    uint32_t max = config->connections_max;

    FLY_CHECK(door != NULL);
    door->pool = door_pool_create(&(struct door_pool_config){
        .server = config->server, .agent = "nng", .channels_max = DOOR_TOKENS_MAX});
    door->connections_max = max == 0 || max > DOOR_CONNECTIONS_MAX ? DOOR_CONNECTIONS_MAX : max;
    fly_list_init(&door->lines);
    fly_list_init(&door->origins);
    (void)pthread_mutex_init(&door->lock, NULL);
    (void)pthread_cond_init(&door->changed, NULL);
    transport_budget_init(&door->budget,
                          config->out_total_max > 0 ? config->out_total_max : OUT_TOTAL_MAX);
    door->transport = (struct transport_config){.events = &events,
                                                .out_max = OUT_MAX,
                                                .budget = &door->budget,
                                                .unacknowledged_ms = AWAY_MS,
                                                .hold_back = true};
    enum fly_status status = rpc_timer_hold(error);
    if (status == FLY_OK) {
        status = transport_listen(&door->listener, config->url, config->tls, &door->transport,
                                  on_accepted, door, error);
        if (status != FLY_OK) {
            rpc_timer_release();
        }
    }
    if (status != FLY_OK) {
        door_pool_destroy(door->pool);
        release(door);
        return status;
    }
    *out = door;
    return FLY_OK;
}

const char *door_url(const struct door *door)
{
    return transport_listener_url(door->listener);
}

/* With the lock, which it keeps: nobody reads any more, so no call begins. */
static void cut_all(struct door *door)
{
    while (!fly_list_empty(&door->lines)) {
        struct door_line *line = FLY_CONTAINER(door->lines.next, struct door_line, node);
        transport_hold(line->transport);
        (void)pthread_mutex_unlock(&door->lock);
        transport_close(line->transport);
        (void)pthread_mutex_lock(&door->lock);
        while (!fly_list_empty(&line->node)) {
            (void)pthread_cond_wait(&door->changed, &door->lock);
        }
        transport_drop(line->transport);
    }
}

void door_destroy(struct door *door)
{
    if (door == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&door->lock);
    door->closing = true;
    (void)pthread_mutex_unlock(&door->lock);
    transport_listener_destroy(door->listener);
    (void)pthread_mutex_lock(&door->lock);
    cut_all(door);
    (void)pthread_mutex_unlock(&door->lock);
    door_pool_destroy(door->pool);
    (void)pthread_mutex_lock(&door->lock);
    while (door->line_count > 0) {
        (void)pthread_cond_wait(&door->changed, &door->lock);
    }
    (void)pthread_mutex_unlock(&door->lock);
    rpc_timer_release();
    release(door);
}
