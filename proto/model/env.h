/*
 * env - the environment variables of what runs in a VM, on their way to its host.
 *
 *   client ── TLS ── edge ── sealed ── node of the host ── its agent, as root ── the program
 *
 * A client brings them in its fly.v1.Workload. The edge takes them out, so that no log, reply or
 * state folder has them, and seals them (libsodium's crypto_box_seal) for the key that the agent of
 * the chosen host has told through gossip. So they can be read by the client, by the edge that it
 * asks, in its memory, and by root on the host.
 *
 * In the workload a commitment stands for them: a digest that is keyed by the cluster and covers
 * whose launch it is. Every edge finds the same one for the same launch, and who only reads logs or
 * VMs cannot try values out. Who also has a node's state folder can, so short ones are guessed
 * then. Pure.
 */
#ifndef FLY_WIRE_ENV_H
#define FLY_WIRE_ENV_H

#include "fly/v1/common.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/workload.h"

enum {
    /* Packed. A release with its variables is one packet to the agent, and Linux by default lets a
     * process without root send 416 KiB. */
    ENV_BYTES_MAX = 376 << 10,
    ENV_KEY_SIZE = 32,  /* of the cluster, for commitments; and the public key of an agent */
    ENV_SEAL_SIZE = 48, /* so much longer is a box */
    ENV_SEALED_MAX = ENV_BYTES_MAX + ENV_SEAL_SIZE,
    ENV_LAUNCH_MAX = WORKLOAD_BYTES_MAX + ENV_BYTES_MAX, /* a workload that still has them */
    ENV_ARENA_SIZE = 1280 << 10,
};

/* An arena of this size is enough for env_read. */
static inline size_t env_read_arena_size(size_t env_size)
{
    return (256 << 10) + env_size;
}

/* Whose launch it is. */
struct env_launch {
    const uint8_t *cluster_key; /* ENV_KEY_SIZE */
    const char *subject;
    struct fly_bytes key; /* of the launch */
};

/* A name has letters, digits and _.-:[], and begins with neither a digit nor -. */
enum fly_status env_check_syntax(const char *name, struct fly_error *error);
/* The same, and it is none of those that Flylight sets. Else INVALID_ARGUMENT, in words. */
enum fly_status env_check_name(const char *name, struct fly_error *error);

/* Takes the variables out of a packed workload, which is otherwise not judged, and names the owner
 * of its volumes and its release. `workload` is then what workload_check takes, and `env` a packed
 * fly.v1.Workload with nothing but the variables, ordered by name; both live in the arena, which is
 * reset first, or in `packed`. `env` is empty if the workload never had any. */
enum fly_status env_take_out(struct fly_bytes packed, const struct env_launch *launch,
                             struct fly_arena *arena, struct fly_bytes *workload,
                             struct fly_bytes *env, struct fly_error *error);

/* What env_take_out made, as the host's agent reads it. */
enum fly_status env_read(struct fly_bytes env, struct fly_arena *arena,
                         const Fly__V1__Workload **out, struct fly_error *error);

#endif
