#include "node/statedir/record_file.h"

#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/check.h"
#include "proto/base/log.h"

enum { SUM_SIZE = crypto_generichash_BYTES };

static bool find_payload(const struct record_format *format, const uint8_t *bytes, size_t size,
                         struct fly_bytes *payload)
{
    const size_t magic_size = strlen(format->magic);
    uint8_t sum[SUM_SIZE];

    if (size < magic_size + SUM_SIZE || memcmp(bytes, format->magic, magic_size) != 0) {
        return false;
    }
    size -= SUM_SIZE;
    (void)crypto_generichash(sum, sizeof sum, bytes, size, NULL, 0);
    *payload = (struct fly_bytes){bytes + magic_size, size - magic_size};
    return memcmp(sum, bytes + size, sizeof sum) == 0;
}

static void set_aside(const struct folder *folder, const struct record_format *format,
                      const char *reason)
{
    char name[NAME_MAX + 1];

    (void)snprintf(name, sizeof name, "%s.damaged", format->name);
    (void)renameat(folder->fd, format->name, folder->fd, name);
    fly_log_error(format->event, F_STR("file", name), F_STR("error", reason));
}

bool record_file_read(const struct folder *folder, const struct record_format *format,
                      record_file_take *take, void *user)
{
    struct fly_error error = {.text = "the file is damaged"};
    struct fly_bytes payload = {.size = 0};
    struct stat facts;
    ssize_t size = -1;

    if (fstatat(folder->fd, format->name, &facts, 0) != 0) {
        return false;
    }
    const size_t max = (size_t)facts.st_size + 2;
    uint8_t *bytes = malloc(max);
    FLY_CHECK(bytes != NULL);
    const bool taken =
        folder_read(folder, format->name, (char *)bytes, max, &size, &error) == FLY_OK &&
        size >= 0 && find_payload(format, bytes, (size_t)size, &payload) && take(user, payload);
    if (!taken) {
        set_aside(folder, format, error.text);
    }
    free(bytes);
    return taken;
}

struct unpacking {
    const ProtobufCMessageDescriptor *type;
    ProtobufCMessage *message;
};

static bool unpack(void *user, struct fly_bytes payload)
{
    struct unpacking *u = user;

    u->message = protobuf_c_message_unpack(u->type, NULL, payload.size, payload.data);
    return u->message != NULL;
}

void *record_file_read_message(const struct folder *folder, const struct record_format *format,
                               const ProtobufCMessageDescriptor *type)
{
    struct unpacking u = {.type = type};

    (void)record_file_read(folder, format, unpack, &u);
    return u.message;
}

void record_file_put(struct late_file *file, const struct record_format *format, size_t size,
                     record_file_fill *fill, const void *user, uint64_t version)
{
    const size_t magic_size = strlen(format->magic);
    const size_t summed = magic_size + size;
    uint8_t *bytes = malloc(summed + SUM_SIZE);

    FLY_CHECK(bytes != NULL);
    fill(user, mempcpy(bytes, format->magic, magic_size));
    (void)crypto_generichash(bytes + summed, SUM_SIZE, bytes, summed, NULL, 0);
    late_file_put(file, bytes, summed + SUM_SIZE, version);
}

static void pack(const void *message, uint8_t *payload)
{
    (void)protobuf_c_message_pack(message, payload);
}

void record_file_put_message(struct late_file *file, const struct record_format *format,
                             const ProtobufCMessage *message, uint64_t version)
{
    record_file_put(file, format, protobuf_c_message_get_packed_size(message), pack, message,
                    version);
}
