/*
 * record - an app's record (fly.v1.App): its limits, its order, and lookups in it. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_RECORD_H
#define FLY_NODE_APPS_CORE_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"
#include "proto/base/reservation.h"
#include "proto/model/app/app_life.h"

enum {
    APP_PROCESSES_MAX = 128,
    APP_REPLICAS_MAX = 1000, /* of one release */
    APP_SLOTS_MAX = 4096,
    APP_RESTARTS_MAX = 2 * APP_REPLICAS_MAX,
    APP_CHANGES_MAX = 64,
    APP_HISTORY_MAX = 40,
    APP_SUPERSEDED_MAX = 8,
    APP_DISCARDED_MAX = 8,
    APP_COLLABORATORS_MAX = 256,
    APP_SCHEDULES_MAX = 256,
    APP_KEEPERS = 2,
    APP_STANDBYS_MAX = 64,
    APP_SNAPSHOTS_MAX = 128, /* of a rollout, and of the list in the record */
    APP_ENTRANCES_MAX = 4096,
    APP_NAME_HOLDS_MAX = 16,
    APP_PORT_NAME_SIZE = 16, /* "8080/tcp" */
    APP_TEXT_SIZE = 320,
    APP_LABELS_SIZE = 64,
    APP_DIGEST_MAX = 24,
    APP_HEAL_MS = 15000, /* a host must be gone for this long before its replicas are replaced */
    APP_VOLUME_HOST_MS = 600000, /* a rollout waits for the host of a volume, which may reboot */
};

/* Whether a record from a file or another node is within the limits. */
bool app_record_valid(const Fly__V1__App *app);
/* Positive if `a` prevails over `b`. */
int app_record_compare(const Fly__V1__App *a, const Fly__V1__App *b);
bool app_has_change(const Fly__V1__App *app, uint64_t id);
bool app_has_collaborator(const Fly__V1__App *app, const char *subject);

/* The release that is rolling out, or else the current one; NULL: the app does not exist. */
const Fly__V1__AppRelease *app_target(const Fly__V1__App *app);
/* The current release, or that of a destroyed app whose services are stopping in order. */
const Fly__V1__AppRelease *app_running_release(const Fly__V1__App *app);
/* Whether the rollout has failed, and only waits for a start that writes to a volume. */
bool app_rollout_has_failed(const Fly__V1__App *app);
/* The process, or release command, with this workload; NULL: the record has none. */
const Fly__V1__AppProcess *app_process_of(const Fly__V1__App *app, uint32_t release,
                                          const char *digest);
/* NULL: there is none. `release` may be NULL. */
const Fly__V1__AppProcess *app_process_named(const Fly__V1__AppRelease *release, const char *name);
/* The process whose workload hosts store under this release number and digest; NULL: none. */
const Fly__V1__AppProcess *app_process_stored(const Fly__V1__App *app, uint32_t number,
                                              const char *digest);
/* The release that a process of this record belongs to. */
const Fly__V1__AppRelease *app_release_of(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
bool app_process_is(const Fly__V1__AppProcess *p, uint32_t release, const char *digest);
bool app_is_command(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether the process's replicas have a lease, and so must never run twice. */
bool app_is_leased(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether the app is protected or has a standby with failover. */
bool app_fails_over(const Fly__V1__App *app);
/* Whether the process is a service whose replicas the rollout takes over from the current release.
 */
bool app_is_kept(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether a user has stopped the process, or the whole app. */
bool app_is_stopped(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether volumes or host access tie the process to one host. */
bool app_is_pinned(const Fly__V1__AppProcess *p);
/* Whether the process's list of hosts that refuse its host access has this one. */
bool app_is_refused_by(const Fly__V1__AppProcess *p, uint32_t slice);
/* Host access counts as a volume. */
bool app_share_a_volume(const Fly__V1__AppProcess *a, const Fly__V1__AppProcess *b);
/* Whether `next` is a process of the rollout that has `stop_first`, and replaces `old`. */
bool app_stops_before(const Fly__V1__App *app, const Fly__V1__AppProcess *old,
                      const Fly__V1__AppProcess *next);
/* Whether the rollout has any such process. */
bool app_stops_for_rollout(const Fly__V1__App *app, const Fly__V1__AppProcess *old);
bool app_names_include(char *const *names, size_t count, const char *name);
/* Whether the process lists every volume and link of the workload. */
bool app_process_declares(const Fly__V1__AppProcess *p, const Fly__V1__Workload *w);
/* The process whose answers to GET / a rollout judges; NULL: none. */
const Fly__V1__AppProcess *app_probed(const Fly__V1__App *app);
/* The labels of the process's replicas. */
void app_labels(const Fly__V1__App *app, const Fly__V1__AppProcess *p,
                char out[static APP_LABELS_SIZE]);

/* Sets of slot states. */
enum {
    SLOTS_ACTIVE = 1U << FLY__V1__APP_SLOT_STATE__APP_SLOT_ACTIVE,
    SLOTS_LEAVING = 1U << FLY__V1__APP_SLOT_STATE__APP_SLOT_LEAVING,
    SLOTS_LOST = 1U << FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST,
    SLOTS_RUNNING = SLOTS_ACTIVE | SLOTS_LEAVING,
    SLOTS_ALL = SLOTS_RUNNING | SLOTS_LOST,
};
bool app_slot_in(const Fly__V1__AppSlot *slot, unsigned states);
/* Counts slots. `p` NULL: of every process. `slice` 0: on every host. */
uint32_t app_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice,
                   unsigned states);
/* Counts the slots in SLOTS_RUNNING that wait for a predecessor (decide/succession.h). */
uint32_t app_held_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p, uint32_t slice);
/* Whether a slot has taken the place of this VM. */
bool app_has_replaced(const Fly__V1__App *app, const char *vm);
/* Whether the record asks for a restart of the VM that has not happened yet. */
bool app_restarts_vm(const Fly__V1__App *app, const Fly__V1__Vm *vm);
bool app_is_keeper(const Fly__V1__App *app, uint32_t slice);

#endif
