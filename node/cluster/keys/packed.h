/*
 * packed - protobuf messages that contain keys, so their memory is wiped after use.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_PACKED_H
#define FLY_NODE_CLUSTER_KEYS_PACKED_H

#include <protobuf-c/protobuf-c.h>

#include "node/statedir/folder.h"
#include "proto/base/bytes.h"

/* For packed_free. */
uint8_t *packed_make(const ProtobufCMessage *message, size_t *size);
/* NULL is fine. */
void packed_free(void *bytes, size_t size);

struct unpacked {
    const void *message; /* NULL: none */
    void *memory;
    size_t size;
};

/* Call unpacked_fini in every case. */
enum fly_status unpacked_take(struct unpacked *out, const ProtobufCMessageDescriptor *type,
                              struct fly_bytes bytes, struct fly_error *error);
/* A missing file is no error, and gives no message. DATA_LOSS: the file is damaged. */
enum fly_status unpacked_read(struct unpacked *out, const ProtobufCMessageDescriptor *type,
                              const struct folder *folder, const char *name,
                              struct fly_error *error);
void unpacked_fini(struct unpacked *u);
enum fly_status packed_write(const ProtobufCMessage *message, const struct folder *folder,
                             const char *name, struct fly_error *error);

#endif
