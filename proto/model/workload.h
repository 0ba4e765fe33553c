/*
 * workload - what runs in a VM: fly.v1.Workload, its bounds and its digest.
 *
 * A workload is named by the digest of its packed bytes. So whoever has it as a message packs it
 * once, and hands those bytes on unchanged. Pure.
 */
#ifndef FLY_WIRE_WORKLOAD_H
#define FLY_WIRE_WORKLOAD_H

#include <stdbool.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/key.h"
#include "proto/model/lifetime.h"

enum {
    WORKLOAD_BYTES_MAX = 32768,      /* packed */
    WORKLOAD_ARENA_SIZE = 128 << 10, /* enough to unpack every good one */
    WORKLOAD_WORDS_MAX = 256,        /* of the command */
    WORKLOAD_VARIABLES_MAX = 1024,
    WORKLOAD_HEALTH_MAX = 256, /* bytes of a path */
    WORKLOAD_STOP_TIMEOUT_MAX_MS = 86400 * 1000,
    WORKLOAD_SIGNAL_MAX = 64,
    WORKLOAD_LAYERS_MAX = 127,
    WORKLOAD_USER_MAX = 64, /* bytes */
    WORKLOAD_PATH_MAX = 255,
    WORKLOAD_VOLUMES_MAX = 200,
    WORKLOAD_LINKS_MAX = 1024,
    WORKLOAD_DIGEST_MAX = 32,  /* bytes of a release's digest, as text */
    WORKLOAD_SOURCE_MAX = 100, /* … and of what people read of it, of regions, of a branch */
    WORKLOAD_ADDRESS_MAX = 300,
    WORKLOAD_PROCESS_MAX = 63, /* bytes of the name of a process */
};
#define WORKLOAD_LAYER_MAX (UINT64_C(32) << 30) /* bytes of one, as it travels */
#define WORKLOAD_DISK_MIN UINT64_C(10000000)
#define WORKLOAD_DISK_MAX UINT64_C(10000000000000)

/* Checks and unpacks packed bytes; *out lives in the arena, which is reset first. `digest` may be
 * NULL. INVALID_ARGUMENT says what to change; UNIMPLEMENTED: it is of a newer version. */
enum fly_status workload_check(struct fly_bytes packed, struct fly_arena *arena,
                               const Fly__V1__Workload **out, struct fly_workload *digest,
                               struct fly_error *error);
/* Its folder is served as it is: there is no command. */
bool workload_is_site(const Fly__V1__Workload *w);
/* Makes it the useless machine: in one way everywhere, so that whoever has a launch's key can
 * settle it. */
void workload_make_useless(Fly__V1__Workload *w);
/* Nothing but the machine that switches itself off: what runs there is not the user's. */
bool workload_is_demo(const Fly__V1__Workload *w);
/* The size of its /data. */
uint64_t workload_disk(const Fly__V1__Workload *w);
/* The size of a volume that is made for it. */
uint64_t workload_volume(const Fly__V1__Volume *volume);
/* How it is asked whether the program is well: "none", "tcp" or a path. */
const char *workload_health(const Fly__V1__Workload *w);

#endif
