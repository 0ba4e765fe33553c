#include "gossip/udp_tap.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/udp_address.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

enum { COPIES_MAX = 64, FINGERPRINTS = 256 };

struct udp_tap {
    pthread_mutex_t lock;
    struct udp_tap_target *targets;
    size_t target_count;
    uint64_t fingerprints[FINGERPRINTS];
    size_t received;
    size_t kept;
    size_t taken;
    struct udp_tap_copy copies[COPIES_MAX];
};

static void lock(struct udp_tap *tap)
{
    FLY_CHECK(pthread_mutex_lock(&tap->lock) == 0);
}

static void unlock(struct udp_tap *tap)
{
    FLY_CHECK(pthread_mutex_unlock(&tap->lock) == 0);
}

struct udp_tap *udp_tap_create(void)
{
    struct udp_tap *tap = calloc(1, sizeof *tap);

    FLY_CHECK(tap != NULL && pthread_mutex_init(&tap->lock, NULL) == 0);
    return tap;
}

void udp_tap_destroy(struct udp_tap *tap)
{
    (void)pthread_mutex_destroy(&tap->lock);
    free(tap->targets);
    free(tap);
}

void udp_tap_choose(struct udp_tap *tap, const struct udp_tap_target *targets, size_t count)
{
    lock(tap);
    tap->target_count = count;
    if (count > 0) {
        tap->targets = reallocarray(tap->targets, count, sizeof *targets);
        FLY_CHECK(tap->targets != NULL);
        memcpy(tap->targets, targets, count * sizeof *targets);
    }
    unlock(tap);
}

/* A former member may have had the same address as a present one. */
static bool has_target(const struct udp_tap *tap, const struct gossip_address *address,
                       bool must_answer)
{
    for (size_t i = 0; i < tap->target_count; i++) {
        if (udp_address_equal(&tap->targets[i].address, address) &&
            (tap->targets[i].answers || !must_answer)) {
            return true;
        }
    }
    return false;
}

bool udp_tap_answers(struct udp_tap *tap, const struct gossip_address *address)
{
    lock(tap);
    const bool answers = has_target(tap, address, true);
    unlock(tap);
    return answers;
}

bool udp_tap_sent(struct udp_tap *tap, const struct gossip_address *to, const uint8_t *bytes,
                  size_t size)
{
    FLY_CHECK(size <= GOSSIP_PACKET_MAX);
    lock(tap);
    const bool keeps = tap->kept - tap->taken < COPIES_MAX && has_target(tap, to, false);
    if (keeps) {
        struct udp_tap_copy *copy = &tap->copies[tap->kept++ % COPIES_MAX];
        copy->to = *to;
        copy->size = size;
        memcpy(copy->bytes, bytes, size);
    }
    unlock(tap);
    return keeps;
}

bool udp_tap_take(struct udp_tap *tap, struct udp_tap_copy *out)
{
    lock(tap);
    const bool found = tap->taken != tap->kept;
    if (found) {
        *out = tap->copies[tap->taken++ % COPIES_MAX];
    }
    unlock(tap);
    return found;
}

/* A sealed datagram ends with ciphertext or its tag. Never 0. */
static uint64_t fingerprint_of(const uint8_t *bytes, size_t size)
{
    return size >= sizeof(uint64_t) ? fly_load_u64(bytes + size - sizeof(uint64_t)) | 1 : 1;
}

void udp_tap_received(struct udp_tap *tap, const uint8_t *bytes, size_t size)
{
    lock(tap);
    tap->fingerprints[tap->received++ % FINGERPRINTS] = fingerprint_of(bytes, size);
    unlock(tap);
}

bool udp_tap_has_received(struct udp_tap *tap, const uint8_t *bytes, size_t size)
{
    const uint64_t fingerprint = fingerprint_of(bytes, size);
    bool found = false;

    lock(tap);
    for (size_t i = 0; i < FINGERPRINTS && !found; i++) {
        found = tap->fingerprints[i] == fingerprint;
    }
    unlock(tap);
    return found;
}
