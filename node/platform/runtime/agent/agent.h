/*
 * agent - the part of a node that keeps what runs on its host machine equal to what the log of its
 * slice wants (agent_core.h decides), and tells what it sees.
 *
 * One thread with a loop of its own: disks and processes may keep it waiting, never the node's
 * loop. A VM's programs belong to its keeper (node/platform/runtime/keeper), which outlives this
 * process: an agent that begins finds them by their folders. In the state folder are
 *
 *   workloads/HEX   descriptions, each named by its digest; those that no VM has go after a while,
 *                   but for the last releases of apps (releases.c)
 *   workloads/HEX.env   the variables of each, sealed for …
 *   env.key         … this agent (variables.c)
 *   vms/ID/         a VM's folder (keeper.h); it goes with its VM
 *   logs/ID/        the log of a destroyed replica (retained_logs.c)
 *   folders/HEX/    what workloads name as their folder, and who may (folders.c)
 *   images/         layers of images (layers.c)
 *   volumes/        disks that outlive VMs (volume/volume.h)
 *   volumes/.trash/ deleted data (node/platform/runtime/trash/store.h)
 *   network/        who holds the router (node/platform/runtime/keeper/net/host_router.h)
 *   reclaim         the socket at which tools ask for disk space
 * (node/platform/runtime/trash/reclaim.h) links           the socket at which keepers ask the node
 * for a link (node/platform/runtime/keeper/private_net/links.h)
 *
 * Shell. The functions below never wait for a disk, and any thread may call them.
 *
 * In a process without root the functions speak to the socket of flyagent, which has it (remote.h):
 * then the thread, the state folder and the programs are flyagent's.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_AGENT_H
#define FLY_NODE_RUNTIME_AGENT_AGENT_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/agent/agent_core.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/env.h"
#include "proto/model/runtime_obstacle.h"

/* Where flyagent listens, for the user that it was told. */
#define AGENT_SOCKET "/run/flyagent/socket"
/* The default state directory of flyagent. */
#define AGENT_USED_MARK "/run/flyagent/used" /* the agent had served a host before its start */
#define AGENT_STATE "/var/lib/flyagent"

enum {
    AGENT_JOBS_MAX = 256, /* descriptions to store and sockets to open, at a time */
    AGENT_UNUSED_S = 600, /* descriptions and folders may be here so long before their VM is in the
                             log */
};

#define AGENT_LINK UINT64_MAX
#define AGENT_PACKETS (UINT64_MAX - 1)

struct agent_config {
    const char *dir;    /* the state folder */
    const char *keeper; /* path of flykeeper; NULL: beside this program, or where it is installed */
    const char *runtime; /* an OCI runtime; NULL: the keeper's choice */
    const char *useless; /* path of flyuseless; NULL: where flykeeper is looked for. VMs find its
                            folder at /app */
    const char *bind;    /* where VMs' ports listen: a numeric address; NULL: everywhere */
    const char *region;  /* of this machine: programs in VMs are told; NULL: they are not */
    const char *machine; /* its name, for them too */
    const char
        *host_access;  /* policy file (access/policy.h); NULL: the default. flyagent ignores it */
    uint16_t port_min; /* from here on they get one each */
    uint16_t port_max;
};

/* What is asked about images, volumes and releases here. */
enum agent_question {
    AGENT_LAYER_PUT = 1, /* how much of a layer's archive is here? `bytes` go on with it */
    AGENT_LAYER_GET,     /* the bytes from `offset` on, if it is here whole */
    AGENT_IMAGES,        /* which are kept? */
    AGENT_IMAGES_PRUNE,  /* and those that nobody uses are to go */
    AGENT_VOLUMES,       /* `bytes`: a packed fly.v1.ChangeVolumeRequest */
    AGENT_RELEASES,      /* `bytes`: a packed fly.v1.SliceReleasesRequest */
    AGENT_LOGS,          /* `bytes`: a packed fly.v1.AgentLogRequest */
    AGENT_STAGE,         /* `bytes`: a packed fly.v1.StagedWorkload; fails as agent_store does */
    AGENT_FOLDER_GET,    /* `bytes`: a packed fly.v1.FolderRequest */
    AGENT_FOLDER_PUT,    /* as agent_upload */
    AGENT_TRANSFER,      /* `bytes`: a packed fly.v1.AgentTransferRequest */
    /* `bytes`: VM ids. The answer has each VM's CPU time in µs, memory and disk. All are 64 bits.
     */
    AGENT_USAGE,
    AGENT_STANDBY, /* `bytes`: a packed fly.v1.StandbyOrder */
    AGENT_TRASH,   /* `bytes`: a packed fly.v1.TrashQuestion; answers in pages, as AGENT_VOLUMES */
    /* `bytes`: the new LAN_LIMIT_FILE; none: it is removed. The answer has the 64-bit ids of the
     * VMs whose keepers are too old to obey it. */
    AGENT_LAN_LIMIT,
    AGENT_NETWORK, /* `bytes`: a packed fly.v1.NetworkPlan */
    /* `bytes`: the name of a user; none: all users. The answer is a fly.v1.BuildCachesReply. */
    AGENT_BUILD_CACHES,
    AGENT_BUILD_CACHES_DELETE,
    AGENT_DISK_ERROR, /* `have` in the answer is disk_monitor_error() of the agent's disk */
    AGENT_LINKS, /* `digest`: a workload. The answer is a fly.v1.Workload with only its links */
    AGENT_OLD_PROCESSES, /* the answer is a fly.v1.OldProcessesReply */
    AGENT_PORT_GUARD,    /* as AGENT_LAN_LIMIT, for PORT_GUARD_FILE */
    /* `bytes`: a line "OWNER/NAME" for each volume that no VM may create, because the host had it.
     */
    AGENT_EXPECT_VOLUMES,
    AGENT_VANISHED_VOLUMES, /* those that VMs had, and that are gone; in pages, as AGENT_VOLUMES */
};
enum {
    AGENT_QUESTION_LAST = AGENT_VANISHED_VOLUMES,
    AGENT_USAGE_MAX = 3072, /* VMs in one question */
    /* Of a question or an answer: a workload with its variables, and the fields around them. */
    AGENT_BYTES_MAX = WORKLOAD_BYTES_MAX + ENV_SEALED_MAX + 2048,
};

/* `have` in an answer to AGENT_STAGE that says NOT_FOUND. */
enum { AGENT_LACKS_FOLDER = 1, AGENT_LACKS_LAYER };

struct agent_told {
    struct fly_error error;
    uint64_t have; /* PUT: so much is here, all of it: unpacked too; GET: the size of all */
    bool comes; /* PUT: it is still being unpacked; VOLUMES: ask again with `have` as the offset */
    /* GET; else a packed fly.v1.ImagesReply, VolumesReply or ReleasesReply, without machines yet.
     * Borrowed. */
    struct fly_bytes bytes;
};

/* Called on the agent's thread, which waits meanwhile. */
struct agent_hooks {
    void *user;
    /* A REPORT or DESTROY for the log. It comes again, ever more slowly, until agent_want or
     * agent_gone shows that the log has it. */
    void (*report)(void *user, const struct agent_step *report);
    /* The description is on the disk to stay, or not: then in words. */
    void (*stored)(void *user, uint64_t ticket, const struct fly_error *error);
    /* So much of the archive is here; all of it: the user's workloads may name the folder, which is
     * on the disk to stay. Or the upload is over, in words. */
    void (*uploaded)(void *user, uint64_t ticket, uint64_t have, const struct fly_error *error);
    /* The answer to agent_ask. That to a renewal (renewals.h) comes on another thread, and that to
     * AGENT_DISK_ERROR may come on the caller's. */
    void (*told)(void *user, uint64_t ticket, const struct agent_told *told);
    /* A connection to the VM's keeper (ctl.h), the receiver's to close; or -1, in words. With the
     * ticket AGENT_LINK: one that a keeper has made, to ask for a link. With AGENT_PACKETS: the
     * device that a NetworkPlan has asked for. UNIMPLEMENTED beside a connection: the keeper is too
     * old, and may not know a request. */
    void (*opened)(void *user, uint64_t ticket, int fd, const struct fly_error *error);
    /* agent_phase says something else. */
    void (*changed)(void *user);
};

enum agent_phase {
    AGENT_COMES, /* flyagent does not answer yet */
    AGENT_READY,
    AGENT_LOST, /* for good: destroy it, make another one, and tell that everything */
};

/* A part of a folder's archive (proto/model/archive.h), as it comes from a user. */
struct agent_upload {
    char subject[FLY_SUBJECT_SIZE];
    struct fly_workload digest; /* of the whole archive: the folder's name */
    uint64_t size;              /* of it */
    uint64_t offset;            /* of the first of `bytes` */
    struct fly_bytes bytes;     /* none: it is only asked how much is here */
    struct fly_bytes env;       /* only of a description: its variables, sealed */
};

struct agent;

/* Probes whether this machine can run containers. The arguments are as in agent_config. */
enum runtime_obstacle agent_obstacle(const char *runtime, const char *host_access);
/* What flyagent's probe has found, for a node without root. */
enum runtime_obstacle agent_reported_obstacle(struct agent *a);
/* A fly.v1.DatabaseGuard. `a` may be NULL. */
uint8_t agent_database_guard(struct agent *a);

/* Everything is copied. The words say what to do when it cannot begin. */
enum fly_status agent_create(struct agent **out, const struct agent_config *config,
                             const struct agent_hooks *hooks, struct fly_error *error);
/* Its VMs run on. Jobs that wait are dropped; no hook is called any more. NULL is fine. */
void agent_destroy(struct agent *a);

/* What follows is for one that is READY. */
enum agent_phase agent_phase(struct agent *a);
/* What variables of programs are sealed for (proto/model/env.h). */
void agent_env_key(struct agent *a, uint8_t out[static ENV_KEY_SIZE]);
/* The log has this record of a VM with a workload, now or since long ago. False: AGENT_VMS_MAX. */
bool agent_want(struct agent *a, const struct agent_vm *vm);
/* The VM was destroyed. */
void agent_gone(struct agent *a, uint64_t vm);
/* The whole log was told: what else is here can go. */
void agent_settled(struct agent *a);

/* All are answered by their hook. False: AGENT_JOBS_MAX or not READY, try again later. `bytes`:
 * what workload_check took, with its digest; `env`: its variables, sealed. NOT_FOUND: it names a
 * folder that `subject` did not send, or a layer that is not here. UNIMPLEMENTED: the host lacks
 * the program that the error's text names. ALREADY_EXISTS: the VM that it names has a volume.
 * UNAVAILABLE, FAILED_PRECONDITION: the edge has no key of this host yet, or an old one
 * (agent_env_key). */
bool agent_store(struct agent *a, const char *subject, const struct fly_workload *digest,
                 struct fly_bytes bytes, struct fly_bytes env, uint64_t ticket);
bool agent_upload(struct agent *a, const struct agent_upload *part, uint64_t ticket);
/* `about`: digest, size, offset and bytes, of a layer. */
bool agent_ask(struct agent *a, enum agent_question question, const struct agent_upload *about,
               uint64_t ticket);
bool agent_log(struct agent *a, uint64_t vm, uint64_t ticket);

#endif
