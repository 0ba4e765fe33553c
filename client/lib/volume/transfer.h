/*
 * transfer - streams a volume to or from a file descriptor, which may be a pipe. Shell.
 *
 * Both directions continue through another edge when a connection breaks.
 */
#ifndef FLY_CLIENT_LIB_VOLUME_TRANSFER_H
#define FLY_CLIENT_LIB_VOLUME_TRANSFER_H

#include "client/lib/session/session.h"
#include "fly/v1/volume_transfers.pb-c.h"

struct volume_transfer {
    uint32_t slice;      /* of the host, as in HostVolume */
    const char *name;    /* of the volume */
    const char *subject; /* its owner, with the scope admin; NULL: the caller */
    /* The disk image instead of a tar archive: uncompressed, without holes, and the same bytes for
     * the same image. Only an admin can import one. */
    bool image;
    uint32_t snapshot; /* export; 0: a temporary snapshot, which does not count toward the limit */
    bool replace;      /* import: without it, an existing volume is ALREADY_EXISTS */
    bool purge;        /* import: the replaced data does not go to the trash */
    uint64_t size_bytes; /* import of tar: as in OpenVolumeTransfer */
    int fd;
    /* May be NULL. `estimate_bytes` is 0 in an import. */
    void (*progress)(void *user, uint64_t done_bytes, uint64_t estimate_bytes);
    void *user;
    /* May be NULL. Called after each second in which a non-blocking `fd` was not ready. */
    void (*waited)(void *waiter);
    void *waiter;
};

/* Writes the volume as it was at one moment. After a failure, the output is incomplete. */
enum fly_status volume_export(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure);
/* Reads to the end of the input, and then creates or replaces the volume atomically. A truncated or
 * damaged stream changes nothing. FAILED_PRECONDITION: a running VM uses the volume. */
enum fly_status volume_import(struct session *session, const struct volume_transfer *transfer,
                              struct failure *failure);

/* --- several volumes of one host, from one moment (VOLUME_FORMAT_MOMENT) --- */

struct volume_reader;

/* Borrows all arguments. The first read opens the export. No read may follow a failed one. */
struct volume_reader *volume_reader_create(struct session *session, uint32_t slice,
                                           Fly__V1__OpenVolumeTransfer *open);
void volume_reader_destroy(struct volume_reader *reader);
enum fly_status volume_reader_read(struct volume_reader *reader, uint8_t *out, size_t size,
                                   struct failure *failure);
/* Writes the next image to `to`, of which only `fd` and the callbacks count. */
enum fly_status volume_reader_copy_image(struct volume_reader *reader,
                                         const struct volume_transfer *to, uint64_t estimate_bytes,
                                         struct failure *failure);

#endif
