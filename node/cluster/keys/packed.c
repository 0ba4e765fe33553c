#include "node/cluster/keys/packed.h"

#include <sodium.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/wire/validate.h"

enum { BYTES_MAX = 4 << 20, ALIGNMENT = 16 };

uint8_t *packed_make(const ProtobufCMessage *message, size_t *size)
{
    uint8_t *bytes = malloc(protobuf_c_message_get_packed_size(message) + 1);

    FLY_CHECK(bytes != NULL);
    *size = protobuf_c_message_pack(message, bytes);
    return bytes;
}

void packed_free(void *bytes, size_t size)
{
    if (bytes != NULL) {
        sodium_memzero(bytes, size);
        free(bytes);
    }
}

enum fly_status unpacked_take(struct unpacked *out, const ProtobufCMessageDescriptor *type,
                              struct fly_bytes bytes, struct fly_error *error)
{
    size_t size = 0;
    const enum fly_status status = validate_message(type, bytes, BYTES_MAX, &size, error);

    *out = (struct unpacked){.message = NULL};
    if (status != FLY_OK) {
        return status;
    }
    out->size = (size / ALIGNMENT + 1) * ALIGNMENT;
    out->memory = aligned_alloc(ALIGNMENT, out->size);
    FLY_CHECK(out->memory != NULL);
    struct fly_arena arena = fly_arena_over(out->memory, out->size);
    out->message = validate_unpack(type, bytes, &arena);
    FLY_CHECK(out->message != NULL);
    return FLY_OK;
}

enum fly_status unpacked_read(struct unpacked *out, const ProtobufCMessageDescriptor *type,
                              const struct folder *folder, const char *name,
                              struct fly_error *error)
{
    char *text = malloc(BYTES_MAX);
    ssize_t size = -1;

    FLY_CHECK(text != NULL);
    *out = (struct unpacked){.message = NULL};
    enum fly_status status = folder_read(folder, name, text, BYTES_MAX, &size, error);
    if (status == FLY_OK && size >= 0 &&
        unpacked_take(out, type, (struct fly_bytes){(const uint8_t *)text, (size_t)size}, error) !=
            FLY_OK) {
        status =
            fly_error_set(error, FLY_DATA_LOSS, "%s/%s: the file is damaged", folder->dir, name);
    }
    packed_free(text, size > 0 ? (size_t)size : 0);
    return status;
}

void unpacked_fini(struct unpacked *u)
{
    packed_free(u->memory, u->size);
    *u = (struct unpacked){.message = NULL};
}

enum fly_status packed_write(const ProtobufCMessage *message, const struct folder *folder,
                             const char *name, struct fly_error *error)
{
    size_t size = 0;
    uint8_t *bytes = packed_make(message, &size);
    const enum fly_status status = folder_write(folder, name, (const char *)bytes, size, error);

    packed_free(bytes, size);
    return status;
}
