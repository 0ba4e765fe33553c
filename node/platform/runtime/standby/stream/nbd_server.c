#include "node/platform/runtime/standby/stream/nbd_server.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>

#include "node/platform/runtime/standby/stream/disks.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

#define GREETING "NBDMAGICIHAVEOPT\0\3" /* fixed newstyle, without padding */
#define OPTION_REPLY_MAGIC UINT64_C(0x3e889045565a9)
#define OPTION_UNSUPPORTED UINT32_C(0x80000001)
#define ALLOCATION "base:allocation"

enum { OPTION_GO = 7, OPTION_STRUCTURED_REPLY = 8, OPTION_SET_META_CONTEXT = 10 };
enum { OPTION_ACK = 1, OPTION_INFO = 3, OPTION_META_CONTEXT = 4 };
enum { INFO_EXPORT = 0, INFO_BLOCK_SIZE = 3 };
enum { HAS_FLAGS = 1, CAN_FLUSH = 4, CAN_TRIM = 32, CAN_ZERO = 64, CAN_ZERO_FAST = 2048 };
enum {
    READ = 0,
    WRITE = 1,
    DISCONNECT = 2,
    FLUSH = 3,
    TRIM = 4,
    WRITE_ZEROES = 6,
    BLOCK_STATUS = 7
};
enum { CHUNK_NONE = 0, CHUNK_DATA = 1, CHUNK_STATUS = 5, CHUNK_ERROR = 32769 };
enum {
    REQUEST_MAGIC = 0x25609513,
    CHUNK_MAGIC = 0x668e33ef,
    REQUEST_SIZE = 28,
    OPTION_HEADER_SIZE = 16,
    REPLY_HEADER_SIZE = 20,
    FLAG_NO_HOLE = 2,
    FLAG_FAST_ZERO = 16,
    FLAG_DONE = 1,
    STATE_HOLE_OF_ZEROS = 3,
    CONTEXT_ID = 1,
    PREFERRED_SIZE = 4096,
    PAYLOAD_MAX = 32 << 20, /* also limits WRITE_ZEROES; FUSE transfers at most 1 MiB */
    BUFFER_SIZE = REPLY_HEADER_SIZE + 8 + PAYLOAD_MAX,
};

struct client {
    int fd;
    struct relay_disk disk;
    uint8_t *buffer;
    struct fly_writer body; /* of the next reply: in the buffer, after the header */
};

struct request {
    uint16_t flags;
    uint16_t type;
    uint64_t cookie;
    uint64_t offset;
    uint32_t size;
};

static bool receive(const struct client *c, size_t size, struct fly_reader *out)
{
    *out = fly_reader_over(c->buffer, size);
    return size <= PAYLOAD_MAX && fly_read_all(c->fd, c->buffer, size) == (ssize_t)size;
}

static void put_number(struct fly_writer *w, uint64_t value, size_t size)
{
    const uint64_t big_endian = htobe64(value);

    fly_put_bytes(w, (const uint8_t *)&big_endian + sizeof value - size, size);
}

static uint64_t get_number(struct fly_reader *r, size_t size)
{
    uint64_t big_endian = 0;

    fly_get_copy(r, (uint8_t *)&big_endian + sizeof big_endian - size, size);
    return be64toh(big_endian);
}

/* Both kinds of header end with the length of the body. */
static bool send_reply(struct client *c, struct fly_writer *header)
{
    const size_t size = c->body.size;

    put_number(header, size, 4);
    c->body.size = 0;
    return fly_write_all(c->fd, c->buffer, REPLY_HEADER_SIZE + size);
}

/* --- negotiation --- */

static bool answer_option(struct client *c, uint64_t option, uint32_t type)
{
    struct fly_writer header = fly_writer_over(c->buffer, REPLY_HEADER_SIZE);

    put_number(&header, OPTION_REPLY_MAGIC, 8);
    put_number(&header, option, 4);
    put_number(&header, type, 4);
    return send_reply(c, &header);
}

static bool open_export(struct client *c, struct fly_reader *request)
{
    char name[8] = "";
    const size_t length = get_number(request, 4);

    if (length >= sizeof name) {
        return false;
    }
    fly_get_copy(request, name, length);
    if (!disks_open((uint32_t)strtoul(name, NULL, 10), &c->disk)) {
        return false;
    }
    put_number(&c->body, INFO_BLOCK_SIZE, 2);
    put_number(&c->body, 1, 4);
    put_number(&c->body, PREFERRED_SIZE, 4);
    put_number(&c->body, PAYLOAD_MAX, 4);
    if (!answer_option(c, OPTION_GO, OPTION_INFO)) {
        return false;
    }
    put_number(&c->body, INFO_EXPORT, 2);
    put_number(&c->body, c->disk.size, 8);
    put_number(&c->body, HAS_FLAGS | CAN_FLUSH | CAN_TRIM | CAN_ZERO | CAN_ZERO_FAST, 2);
    return answer_option(c, OPTION_GO, OPTION_INFO) && answer_option(c, OPTION_GO, OPTION_ACK);
}

static bool negotiate(struct client *c)
{
    struct fly_reader in;
    bool is_structured = false;
    bool ok = fly_write_all(c->fd, GREETING, sizeof GREETING - 1) && receive(c, 4, &in);

    while (ok && receive(c, OPTION_HEADER_SIZE, &in)) {
        (void)get_number(&in, 8);
        const uint64_t option = get_number(&in, 4);
        if (!receive(c, get_number(&in, 4), &in)) {
            return false;
        }
        if (option == OPTION_GO) {
            return is_structured && open_export(c, &in);
        }
        if (option == OPTION_STRUCTURED_REPLY) {
            is_structured = true;
            ok = answer_option(c, option, OPTION_ACK);
        } else if (option == OPTION_SET_META_CONTEXT) {
            put_number(&c->body, CONTEXT_ID, 4);
            fly_put_bytes(&c->body, ALLOCATION, strlen(ALLOCATION));
            ok = answer_option(c, option, OPTION_META_CONTEXT) &&
                 answer_option(c, option, OPTION_ACK);
        } else {
            ok = answer_option(c, option, OPTION_UNSUPPORTED);
        }
    }
    return false;
}

/* --- transmission --- */

/* The file system may be unable to zero a range. A trim is only a hint, and a request for fast
 * zeros may fail, but plain zeros must then be written. */
static int zero_range(const struct client *c, const struct request *q)
{
    enum { PIECE = 1 << 20 };
    int error = disks_zero(&c->disk, q->offset, q->size, (q->flags & FLAG_NO_HOLE) == 0);

    if (error != EOPNOTSUPP || (q->flags & FLAG_FAST_ZERO) != 0) {
        return error;
    }
    if (q->type == TRIM) {
        return 0;
    }
    error = 0;
    memset(c->buffer, 0, PIECE);
    for (uint64_t done = 0; error == 0 && done < q->size; done += PIECE) {
        const uint64_t left = q->size - done;
        error = disks_write(&c->disk, c->buffer, q->offset + done, left < PIECE ? left : PIECE);
    }
    return error;
}

/* Returns 0 or an errno. The data of a write is at the start of the buffer. */
static int perform(struct client *c, const struct request *q, uint16_t *chunk)
{
    bool is_hole = false;

    if (q->offset > c->disk.size || q->size > c->disk.size - q->offset ||
        (q->type == READ && q->size > PAYLOAD_MAX)) {
        return EINVAL;
    }
    switch (q->type) {
    case READ:
        *chunk = CHUNK_DATA;
        put_number(&c->body, q->offset, 8);
        return disks_read(&c->disk, fly_put_place(&c->body, q->size), q->offset, q->size);
    case WRITE:
        return disks_write(&c->disk, c->buffer, q->offset, q->size);
    case FLUSH:
        return disks_flush(&c->disk);
    case TRIM:
    case WRITE_ZEROES:
        return zero_range(c, q);
    case BLOCK_STATUS:
        *chunk = CHUNK_STATUS;
        put_number(&c->body, CONTEXT_ID, 4);
        put_number(&c->body, disks_extent(&c->disk, q->offset, q->size, &is_hole), 4);
        put_number(&c->body, is_hole ? STATE_HOLE_OF_ZEROS : 0, 4);
        return 0;
    default:
        return EINVAL;
    }
}

static bool answer_request(struct client *c, const struct request *q)
{
    struct fly_writer header = fly_writer_over(c->buffer, REPLY_HEADER_SIZE);
    uint16_t chunk = CHUNK_NONE;
    const int error = perform(c, q, &chunk);

    if (error != 0) { /* the protocol has Linux's numbers for these errors */
        const bool is_defined = error == ENOSPC || error == EINVAL ||
                                (error == EOPNOTSUPP && (q->flags & FLAG_FAST_ZERO) != 0);
        chunk = CHUNK_ERROR;
        c->body.size = 0;
        put_number(&c->body, is_defined ? (uint64_t)error : EIO, 4);
        put_number(&c->body, 0, 2);
    }
    put_number(&header, CHUNK_MAGIC, 4);
    put_number(&header, FLAG_DONE, 2);
    put_number(&header, chunk, 2);
    put_number(&header, q->cookie, 8);
    return send_reply(c, &header);
}

static bool receive_request(const struct client *c, struct request *q)
{
    struct fly_reader in;

    if (!receive(c, REQUEST_SIZE, &in) || get_number(&in, 4) != REQUEST_MAGIC) {
        return false;
    }
    q->flags = (uint16_t)get_number(&in, 2);
    q->type = (uint16_t)get_number(&in, 2);
    q->cookie = get_number(&in, 8);
    q->offset = get_number(&in, 8);
    q->size = (uint32_t)get_number(&in, 4);
    return q->type != DISCONNECT && (q->type != WRITE || receive(c, q->size, &in));
}

void nbd_server_serve(int fd)
{
    struct client c = {.fd = fd, .buffer = malloc(BUFFER_SIZE)};
    struct request request;

    FLY_CHECK(c.buffer != NULL);
    c.body = fly_writer_over(c.buffer + REPLY_HEADER_SIZE, BUFFER_SIZE - REPLY_HEADER_SIZE);
    for (bool ok = negotiate(&c); ok;) {
        ok = receive_request(&c, &request) && answer_request(&c, &request);
    }
    free(c.buffer);
}
