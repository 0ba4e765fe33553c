/*
 * control - how other processes of a host observe a stream and give orders to its relay. Shell.
 *
 * The status is a file in memory, so neither a full disk nor a stalled process hides it. Relays and
 * receivers outlive an upgrade, so these structures must not change.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_CONTROL_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_CONTROL_H

#include "node/platform/runtime/psk/channel.h"
#include "node/platform/standby/core/write_stream.h"

/* In the group's directory. */
#define STREAM_STATUS_LINK "stream"
#define RELAY_ORDERS_SOCKET "relay"
#define RELAY_DISKS_SOCKET "disks"

enum { STREAM_CAUSE_SIZE = 202 };

struct stream_status {
    uint64_t id;
    uint64_t round;   /* with which the stream began */
    uint64_t queued;  /* as in struct write_stream */
    uint64_t changes; /* counts the frames that changed a volume */
    int64_t heard_ms;
    Fly__V1__StandbyStreamState state;
    bool disk_error;
    bool end_wanted;
    char cause[STREAM_CAUSE_SIZE];
};

/* Creates the status of the working directory's group. It exists while the calling process keeps
 * the returned file open. -1: errno. */
int stream_status_create(uint64_t group);
void stream_status_write(int file, const struct stream_status *status);
bool stream_status_read(int file, struct stream_status *out);
/* False: the group in the directory `dir` has neither a relay nor a receiver. */
bool stream_status_find(int dir, uint64_t group, struct stream_status *out);

enum relay_verb {
    /* With a socket to the standby's node. The stream fails if the caller leaves before it is live.
     */
    RELAY_BEGIN = 1,
    RELAY_RESEND,   /* queues what the image has in a range */
    RELAY_COMMIT,   /* ends a batch, and waits until the standby has applied it */
    RELAY_BARRIER,  /* waits until both hosts have synced all earlier writes */
    RELAY_END,      /* write_stream_end */
    RELAY_WAIVE,    /* write_stream_waive, up to `offset` */
    RELAY_WANT_END, /* sets `end_wanted` */
};

struct relay_order {
    enum relay_verb verb;
    uint32_t volume;
    uint64_t id;    /* BEGIN, END */
    uint64_t round; /* BEGIN, RESEND, COMMIT, BARRIER */
    uint64_t offset;
    uint64_t size;
    uint32_t own_slice; /* BEGIN */
    uint8_t key[PSK_KEY_SIZE];
};

/* Returns a connection to the relay of the group in `dir`; -1: errno. `flags` are those of
 * socket(2). */
int relay_connect(int dir, int flags);
/* Waits for the result. `fd` is borrowed, and may be -1. */
bool relay_ask(int relay, const struct relay_order *order, int fd);
/* Does not wait. False: errno. */
bool relay_tell(int dir, const struct relay_order *order);

#endif
