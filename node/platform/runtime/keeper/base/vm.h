/*
 * vm - what vm.json says of a VM: the agent writes it, the keeper obeys. Shell: reads one file.
 *
 *   {"id":"krvnwd50h8q9","name":"deep-crane-8752","cores":1,"memory_bytes":1000000000,
 *    "processes_max":1000,"command":["python3","-m","http.server"],"env":{"A":"b"},
 *    "port":8080,"host_port":20001,"bind":"0.0.0.0","health":"/","restart":"on-failure",
 *    "folder":"/srv/app","disk_bytes":1000000000,"turn":1,"ids":1879048192,"runtime":"crun",
 *    "out":true,"env_file":"/run/flylight/krvnwd50h8q9-1f",
 *    "image":{"layers":["/srv/images/layers/…"],"user":"1000:1000","folder":"/srv"},
 *    "volumes":[{"source":"/srv/volumes/…","path":"/var/lib/db","read_only":false,"shared":false}],
 *    "links":[{"name":"db","port":5432}],"open":true,"lease_ms":86400000}
 *
 * What may be absent: name (the id), processes_max, env, ports (no way in), bind, health, restart,
 * folder, disk_bytes (/data is not limited), turn, runtime, out, env_file, image (the program finds
 * the host's /usr), volumes, links, open, lease_ms, stop_timeout_ms, check, sleep_ms, asleep,
 * container (vm_container.h), app, address, tmp_on_disk, finds_port, builds_for, directories (which
 * the keeper creates if the image lacks them). Members that are not known here are left to newer
 * keepers.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_BASE_VM_H
#define FLY_NODE_RUNTIME_KEEPER_BASE_VM_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/health_policy.h"
#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/vm_container.h"
#include "proto/base/reservation.h"
#include "proto/base/status.h"

enum {
    VM_IDS = 65536,             /* users and groups of each VM, from `ids` up */
    VM_CORES_MAX = 1024,        /* DESIGN 11 */
    VM_PROCESSES = 4096,        /* if nothing is said */
    VM_STOP_TIMEOUT_MS = 10000, /* the default */
    VM_LINKS_MAX = 1024,
    VM_FILE_SIZE = 1 << 20, /* of vm.json */
};

/* The member "check", with the fields of HealthSettings in common.proto. 0 or NULL: the default. */
struct vm_check {
    const json_t *command;
    const json_t *headers;
    int interval_ms;
    int timeout_ms;
    struct health_policy policy;
};

/* All text lives in `json`. */
struct vm {
    json_t *json;
    const char *id;
    const char *name;
    const char *app; /* OWNER/NAME; "": it belongs to none */
    uint32_t cores;
    uint64_t memory_bytes;
    struct reservation reservation;
    uint32_t processes_max;
    const json_t *command; /* strings, at least one */
    const json_t *env;     /* strings, or NULL */
    uint16_t port;         /* inside; 0: no way in */
    uint16_t host_port;    /* outside; 0: only by `dial` */
    const char *bind;      /* a numeric address */
    const char *health;    /* "none", "tcp" or a path for HTTP */
    bool finds_port;       /* the path may be asked at another port, as with the check "any" */
    struct vm_check check;
    enum life_policy restart;
    const char *folder;  /* or NULL */
    uint64_t disk_bytes; /* of /data; 0: not limited */
    bool tmp_on_disk;    /* see fs/tmp_disk.h */
    /* What users set, which no other file may hold (node/platform/runtime/guest/env.h); or NULL. */
    const char *env_file;
    const json_t *layers;    /* of its image: absolute paths, the lowest first; NULL: it has none */
    const char *user;        /* as the image names it; "" */
    const char *image_start; /* the folder where its program begins; "": / */
    const json_t *volumes;   /* {"source", "path"}, both absolute; or NULL */
    const json_t *links;     /* {"name", "port"} and perhaps "owner"; or NULL */
    bool open;               /* VMs of other users may have links to it */
    int64_t lease_ms;        /* lease.h; 0: it needs none */
    int64_t stop_timeout_ms; /* limits the drain, and then the wait after the stop signal */
    bool exclusive;          /* it never runs beside its successor */
    int64_t sleep_ms;        /* the idle time of sleep.h; 0: the program never sleeps */
    bool asleep;             /* a new VM begins asleep */
    uint32_t turn;
    uint32_t ids; /* 0: it has no user namespace */
    struct vm_container container;
    const char *runtime;
    bool out;
    uint32_t address;       /* of eth0, in host byte order; 0: keepers relay its connections */
    bool builder;           /* as Workload.builder; its only volume is the cache */
    bool private_localhost; /* it is a Compose service with an address */
};

/* INVALID_ARGUMENT: what is wrong with it, in words; then there is nothing to free. */
enum fly_status vm_load(const char *path, struct vm *out, struct fly_error *error);
enum fly_status vm_parse(const char *text, struct vm *out, struct fly_error *error);
void vm_free(struct vm *vm);
/* The address of the VM's host name. */
const char *vm_own_address(const struct vm *vm);
bool vm_uses_crun(const struct vm *vm);

#endif
