/*
 * record_file - a file of the state directory that holds this node's copy of replicated records.
 *
 * The file consists of a magic, a payload, and the BLAKE2b-256 of both. Other nodes have the
 * records too, so a damaged file does not stop this node: the reader renames the file to
 * NAME.damaged and logs an error.
 */
#ifndef FLY_NODE_STATEDIR_RECORD_FILE_H
#define FLY_NODE_STATEDIR_RECORD_FILE_H

#include <protobuf-c/protobuf-c.h>

#include "node/statedir/late_file.h"
#include "proto/base/bytes.h"

struct record_format {
    const char *name;
    const char *magic; /* may be empty */
    const char *event; /* logged for a file that cannot be read */
};

/* Borrows the payload. False: the payload is invalid, and the file counts as damaged. */
typedef bool record_file_take(void *user, struct fly_bytes payload);
/* Writes exactly the announced number of bytes. */
typedef void record_file_fill(const void *user, uint8_t *payload);

/* True: `take` has accepted the payload. False: the file is missing, or has been set aside. */
bool record_file_read(const struct folder *folder, const struct record_format *format,
                      record_file_take *take, void *user);
/* For a payload that is one packed message. The caller frees the result, which may be NULL. */
void *record_file_read_message(const struct folder *folder, const struct record_format *format,
                               const ProtobufCMessageDescriptor *type);

/* Both functions hand a new version of the file to its writer. */
void record_file_put(struct late_file *file, const struct record_format *format, size_t size,
                     record_file_fill *fill, const void *user, uint64_t version);
void record_file_put_message(struct late_file *file, const struct record_format *format,
                             const ProtobufCMessage *message, uint64_t version);

#endif
