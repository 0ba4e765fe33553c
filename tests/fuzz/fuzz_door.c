/*
 * A request's bytes through the nng door: each is answered, once, and the connection stands.
 */
#include "fly/v1/health.pb-c.h"
#include "proto/base/rng.h"
#include "tests/unit/support/door_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
size_t fuzz_make(struct fly_rng *rng, uint8_t *out, size_t max);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct door_world world;
    static int fd = -1;
    static uint32_t calls;
    const uint32_t id = htobe32(++calls | 0x80000000U);

    if (fd < 0) {
        door_world_open(&world, "fuzz-door");
        fd = door_world_dial(&world);
    }
    door_world_say(fd, &id, sizeof id, data, size, 0);
    Fly__V1__NngReply *reply = door_world_hear(fd, &id, sizeof id);
    FLY_CHECK(reply != NULL);
    FLY_CHECK(reply->status == FLY_OK || reply->message[0] != '\0');
    fly__v1__nng_reply__free_unpacked(reply, NULL);
    return 0;
}

/* Sound requests, for mill.c. */
size_t fuzz_make(struct fly_rng *rng, uint8_t *out, size_t max)
{
    static const char *const methods[] = {"fly.v1.Health/Echo", "fly.v1.Health/Check",
                                          "/fly.v1.Health/Echo", "fly.v1.Edge/Launch", ""};
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    uint8_t body[64];

    request.version = (uint32_t)fly_rng_below(rng, 2);
    request.method = (char *)(uintptr_t)methods[fly_rng_below(rng, FLY_ARRAY_COUNT(methods))];
    request.timeout_ms = (uint32_t)fly_rng_below(rng, 2) * 20000;
    body[0] = 1 << 3 | 2;
    body[1] = (uint8_t)fly_rng_below(rng, sizeof body - 2);
    for (size_t i = 2; i < sizeof body; i++) {
        body[i] = (uint8_t)fly_rng_below(rng, 256);
    }
    request.body = (ProtobufCBinaryData){2U + body[1], body};
    size_t size = fly__v1__nng_request__get_packed_size(&request);
    return size <= max ? fly__v1__nng_request__pack(&request, out) : 0;
}
